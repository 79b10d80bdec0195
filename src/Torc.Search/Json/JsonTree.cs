using System.Buffers;
using System.Text;

namespace Torc.Search.Json;

/// <summary>
/// An index of the values in compact JSON text (see <see cref="JsonText"/>), built in one pass for one command. Values
/// are identified by their preorder number instead of by objects, so a value's descendants have the numbers that follow
/// it, up to but excluding <see cref="SubtreeEnd"/>.
/// </summary>
public sealed class JsonTree : IDisposable
{
    public const int Root = 0, None = -1;

    private readonly byte[] _text;
    private Entry[] _entries = ArrayPool<Entry>.Shared.Rent(64);

    public JsonTree(ReadOnlySpan<byte> compact, JsonLimits limits)
    {
        _text = ArrayPool<byte>.Shared.Rent(compact.Length + 1);
        compact.CopyTo(_text);
        _text[compact.Length] = (byte)','; // A sentinel that terminates a top-level number or literal.
        Limits = limits;
        Read(0, 0, 0);
        limits.RaiseForValueCount(Count);
    }

    public JsonLimits Limits { get; }

    internal FilterCache FilterCache => field ??= new FilterCache(Limits);

    public int Count { get; private set; }

    /// <summary>The maximum nesting depth of arrays and objects.</summary>
    public int Depth { get; private set; }

    public ReadOnlySpan<byte> Text(int value) => _text.AsSpan(_entries[value].Start.._entries[value].End);

    public JsonType TypeOf(int value) => JsonText.TypeOf(Text(value));

    /// <summary>Returns the contents of a string value, without quotes or escapes.</summary>
    public ReadOnlySpan<byte> StringOf(int value)
    {
        Limits.SpendStepsOn(Text(value));
        return JsonText.Unquote(Text(value));
    }

    /// <summary>The quoted name and the colon in front of a member; empty for other values.</summary>
    public ReadOnlySpan<byte> NameWithColon(int value) => _text.AsSpan(_entries[value].NameWithColon.._entries[value].Start);

    /// <summary>Returns the name of an object member, including its quotes.</summary>
    public ReadOnlySpan<byte> Name(int member) => NameWithColon(member)[..^1];

    /// <summary>Returns the number of the first value after this value and all its descendants.</summary>
    public int SubtreeEnd(int value) => _entries[value].SubtreeEnd;

    /// <summary>Enumerates the members of an object or the elements of an array. A scalar has no children.</summary>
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

    /// <summary>Returns the object's member with this quoted name, or <see cref="None"/>.</summary>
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

    /// <summary>
    /// Builds a dictionary of an object's members for repeated lookups, keyed by <see cref="KeyOf"/>.
    /// </summary>
    public OrderedDictionary<string, int> MembersByName(int value)
    {
        var members = new OrderedDictionary<string, int>(StringComparer.Ordinal);
        foreach (int member in Children(value))
            members[KeyOf(member)] = member;
        return members;
    }

    public string KeyOf(int member)
    {
        Limits.SpendStepsOn(Name(member));
        return Encoding.Latin1.GetString(Name(member));
    }

    /// <summary>Tests deep equality. Member order is ignored, and 1 differs from 1.0.</summary>
    public bool IsEqual(int value, JsonTree otherTree, int other)
    {
        JsonType type = TypeOf(value);
        if (AreSame(Text(value), otherTree.Text(other)))
            return true;
        // The types below Array are the scalars, which are equal only if their text is.
        if (type < JsonType.Array || type != otherTree.TypeOf(other) || Text(value).Length != otherTree.Text(other).Length
            || CountChildren(value) != otherTree.CountChildren(other))
            return false;
        int next = other + 1;
        foreach (int child in Children(value))
        {
            int otherChild = type == JsonType.Array ? next : otherTree.Member(other, Name(child));
            if (otherChild == None || !IsEqual(child, otherTree, otherChild))
                return false;
            next = otherTree.SubtreeEnd(next);
        }
        return true;
    }

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_text);
        ArrayPool<Entry>.Shared.Return(_entries);
    }

    private bool AreSame(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        if (left.Length != right.Length)
            return false;
        Limits.SpendStepsOn(left);
        return left.SequenceEqual(right);
    }

    /// <summary>Records a value and its descendants, and returns the offset at which its text ends.</summary>
    private int Read(int label, int start, int depth)
    {
        int value = Count++, at = start + 1;
        if (value == _entries.Length)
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
        _entries[value] = new Entry(label, start, at, Count);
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
        Entry[] larger = ArrayPool<Entry>.Shared.Rent(_entries.Length * 2);
        _entries.CopyTo(larger, 0);
        ArrayPool<Entry>.Shared.Return(_entries);
        _entries = larger;
    }

    private readonly record struct Entry(int NameWithColon, int Start, int End, int SubtreeEnd);

    /// <summary>Enumerates children, and charges one step of the command's work budget for each.</summary>
    public struct ChildEnumerator(JsonTree tree, int parent)
    {
        private int _next = parent + 1;

        public int Current { get; private set; }

        public readonly ChildEnumerator GetEnumerator() => this;

        public bool MoveNext()
        {
            if (_next == tree.SubtreeEnd(parent))
                return false;
            tree.Limits.SpendSteps();
            (Current, _next) = (_next, tree.SubtreeEnd(_next));
            return true;
        }
    }
}
