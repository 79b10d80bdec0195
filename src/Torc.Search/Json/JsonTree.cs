using System.Buffers;
using System.Text;

namespace Torc.Search.Json;

/// <summary>
/// Where the values of a compact text (<see cref="JsonText"/>) lie. A value is a number: its place in the order of the text. So all that is inside a value follows it, up to
/// <see cref="Behind"/>. It is made for one command in one pass, and has no object for a value.
/// </summary>
public sealed class JsonTree : IDisposable
{
    public const int Root = 0, None = -1;

    private readonly byte[] _text;
    private Place[] _places = ArrayPool<Place>.Shared.Rent(64);

    public JsonTree(ReadOnlySpan<byte> compact, JsonLimits limits)
    {
        _text = ArrayPool<byte>.Shared.Rent(compact.Length + 1);
        compact.CopyTo(_text);
        _text[compact.Length] = (byte)','; // ends a number at the root
        Limits = limits;
        Read(0, 0, 0);
        limits.AllowFor(Count);
    }

    public JsonLimits Limits { get; }

    internal FilterCache FilterCache => field ??= new FilterCache(Limits);

    public int Count { get; private set; }

    /// <summary>Arrays and objects around the innermost value.</summary>
    public int Depth { get; private set; }

    public ReadOnlySpan<byte> Text(int value) => _text.AsSpan(_places[value].Start.._places[value].End);

    public JsonType TypeOf(int value) => JsonText.TypeOf(Text(value));

    /// <summary>The bytes that a string stands for.</summary>
    public ReadOnlySpan<byte> StringOf(int value)
    {
        Limits.SpendOn(Text(value));
        return JsonText.Unquote(Text(value));
    }

    /// <summary>The quoted name and the colon in front of a member; empty for other values.</summary>
    public ReadOnlySpan<byte> Label(int value) => _text.AsSpan(_places[value].Label.._places[value].Start);

    /// <summary>Of a member, with its quotes.</summary>
    public ReadOnlySpan<byte> Name(int member) => Label(member)[..^1];

    /// <summary>The first value that is neither this one nor inside it.</summary>
    public int Behind(int value) => _places[value].Behind;

    /// <summary>Members or elements; other values have none.</summary>
    public ChildEnumerator Children(int value) => new(this, value);

    public int CountChildren(int value)
    {
        int count = 0;
        foreach (int _ in Children(value))
            count++;
        return count;
    }

    public List<int> ListChildren(int value)
    {
        List<int> children = [];
        foreach (int child in Children(value))
            children.Add(child);
        return children;
    }

    /// <summary>The member of this quoted name, or <see cref="None"/>.</summary>
    public int Member(int value, ReadOnlySpan<byte> name)
    {
        if (TypeOf(value) != JsonType.Object)
            return None;
        foreach (int member in Children(value))
        {
            if (AreSame(Name(member), name))
                return member;
        }
        return None;
    }

    /// <summary>For many look-ups, by <see cref="KeyOf"/>.</summary>
    public OrderedDictionary<string, int> MembersByName(int value)
    {
        var members = new OrderedDictionary<string, int>(StringComparer.Ordinal);
        foreach (int member in Children(value))
            members[KeyOf(member)] = member;
        return members;
    }

    public string KeyOf(int member)
    {
        Limits.SpendOn(Name(member));
        return Encoding.Latin1.GetString(Name(member));
    }

    /// <summary>The order of members does not count. 1 is not 1.0.</summary>
    public bool IsEqual(int value, JsonTree others, int other)
    {
        JsonType type = TypeOf(value);
        if (AreSame(Text(value), others.Text(other)))
            return true;
        if (type < JsonType.Array || type != others.TypeOf(other) || Text(value).Length != others.Text(other).Length || CountChildren(value) != others.CountChildren(other))
            return false;
        int next = other + 1;
        foreach (int child in Children(value))
        {
            int twin = type == JsonType.Array ? next : others.Member(other, Name(child));
            if (twin == None || !IsEqual(child, others, twin))
                return false;
            next = others.Behind(next);
        }
        return true;
    }

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_text);
        ArrayPool<Place>.Shared.Return(_places);
    }

    private bool AreSame(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        if (left.Length != right.Length)
            return false;
        Limits.SpendOn(left);
        return left.SequenceEqual(right);
    }

    /// <summary>Notes a value and all inside it, and returns where it ends.</summary>
    private int Read(int label, int start, int depth)
    {
        int value = Count++, at = start + 1;
        if (value == _places.Length)
            Grow();
        byte first = _text[start];
        if (first is (byte)'[' or (byte)'{')
        {
            Depth = Math.Max(Depth, depth + 1);
            while (_text[at] is not ((byte)']' or (byte)'}'))
            {
                at += _text[at] == ',' ? 1 : 0;
                at = Read(at, first == '{' ? EndOfString(at) + 1 : at, depth + 1);
            }
            at++;
        }
        else if (first == '"')
        {
            at = EndOfString(start);
        }
        else
        {
            while (_text[at] is not ((byte)',' or (byte)']' or (byte)'}'))
                at++;
        }
        _places[value] = new Place(label, start, at, Count);
        return at;
    }

    private int EndOfString(int start)
    {
        for (int at = start + 1; ; at += 2)
        {
            at += _text.AsSpan(at).IndexOfAny((byte)'"', (byte)'\\');
            if (_text[at] == '"')
                return at + 1;
        }
    }

    private void Grow()
    {
        Place[] larger = ArrayPool<Place>.Shared.Rent(_places.Length * 2);
        _places.CopyTo(larger, 0);
        ArrayPool<Place>.Shared.Return(_places);
        _places = larger;
    }

    private readonly record struct Place(int Label, int Start, int End, int Behind);

    /// <summary>Each child is a step of the command's work.</summary>
    public struct ChildEnumerator(JsonTree tree, int parent)
    {
        private int _next = parent + 1;

        public int Current { get; private set; }

        public readonly ChildEnumerator GetEnumerator() => this;

        public bool MoveNext()
        {
            if (_next == tree.Behind(parent))
                return false;
            tree.Limits.Spend();
            (Current, _next) = (_next, tree.Behind(_next));
            return true;
        }
    }
}
