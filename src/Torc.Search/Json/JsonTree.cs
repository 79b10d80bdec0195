using System.Buffers;
using System.Text;
using Torc.Base;

namespace Torc.Search.Json;

/// <summary>
/// An index of the values in compact JSON text (see <see cref="JsonText"/>), built in one pass for one command. Values
/// are identified by their preorder number instead of by objects, so a value's descendants have the numbers that follow
/// it, up to but excluding <see cref="SubtreeEnd"/>.
/// </summary>
/// <remarks>
/// The text may have a <see cref="JsonReference"/> instead of a large value. Its children are loaded on demand and get
/// numbers at the end, so they are not in the range of <see cref="SubtreeEnd"/>. The parent of a reference is a
/// reference too, so that range is complete for every other value.
/// </remarks>
public sealed class JsonTree : IDisposable
{
    public const int Root = 0, None = -1;

    private byte[] _text;
    private List<byte[]>? _outgrown; // earlier arrays of the text, of which a caller may still have a span
    private int _length;
    private Entry[] _entries = ArrayPool<Entry>.Shared.Rent(64);

    public JsonTree(ReadOnlySpan<byte> compact, JsonLimits limits)
    {
        _text = ArrayPool<byte>.Shared.Rent(compact.Length + 1);
        Limits = limits;
        Append(compact);
    }

    /// <summary>Required if the text has references.</summary>
    public IJsonReferences? References { get; init; }

    public JsonLimits Limits { get; }

    internal FilterCache FilterCache => field ??= new FilterCache(Limits);

    public int Count { get; private set; }

    /// <summary>The maximum nesting depth of arrays and objects.</summary>
    public int Depth { get; private set; }

    /// <summary>Indexes further text, and returns the number of its top-level value.</summary>
    public int Append(ReadOnlySpan<byte> compact)
    {
        int value = Count, start = _length;
        _length += compact.Length + 1;
        if (_length > _text.Length)
        {
            (_outgrown ??= []).Add(_text);
            byte[] larger = ArrayPool<byte>.Shared.Rent(Math.Max(_length, 2 * _text.Length));
            _text.AsSpan(0, start).CopyTo(larger);
            _text = larger;
        }
        compact.CopyTo(_text.AsSpan(start));
        _text[_length - 1] = (byte)','; // A sentinel that terminates a top-level number or literal.
        Read(start, start, 0);
        Limits.RaiseForValueCount(Count);
        return value;
    }

    public bool IsReference(int value) => JsonReference.IsMark(_text[_entries[value].Start]);

    /// <summary>A value's entire text. For a reference, that reads all of its fragments.</summary>
    public ReadOnlySpan<byte> Text(int value) => IsReference(value) ? References!.Text(value) : StoredText(value);

    /// <summary>Like <see cref="Text"/>, but a reference is returned as it is.</summary>
    public ReadOnlySpan<byte> StoredText(int value) => _text.AsSpan(_entries[value].Start.._entries[value].End);

    /// <summary>Appends a value's entire text to a reply.</summary>
    public void WriteText(int value, ByteWriter to)
    {
        if (IsReference(value))
            References!.WriteText(value, to);
        else
            to.Write(StoredText(value));
    }

    public JsonType TypeOf(int value) => JsonText.TypeOf(StoredText(value));

    /// <summary>Whether a value is an array or an object, and not empty.</summary>
    public bool HasChildren(int value) =>
        IsReference(value) ? TypeOf(value) != JsonType.String : SubtreeEnd(value) > value + 1;

    /// <summary>The length of <see cref="StringOf"/>.</summary>
    public int StringLength(int value) => IsReference(value) ? References!.Count(value) : StringOf(value).Length;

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
        if (IsReference(value))
            return HasChildren(value) ? References!.Count(value) : 0;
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

    /// <summary>Gives access to the elements of an array by index. A large array loads only those in use.</summary>
    public ElementList Elements(int array) => new(this, array, IsReference(array) ? null : ListChildren(array));

    /// <summary>Returns the object's member with this quoted name, or <see cref="None"/>.</summary>
    public int Member(int value, ReadOnlySpan<byte> name)
    {
        if (TypeOf(value) != JsonType.Object)
            return None;
        if (IsReference(value))
            return References!.Member(value, name);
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
        if (IsReference(value) || otherTree.IsReference(other))
            return type == otherTree.TypeOf(other) && IsEqualToLarge(value, otherTree, other);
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
        _outgrown?.ForEach(static text => ArrayPool<byte>.Shared.Return(text));
        ArrayPool<byte>.Shared.Return(_text);
        ArrayPool<Entry>.Shared.Return(_entries);
    }

    /// <summary>Compares two values of one type without loading more of them than necessary.</summary>
    private bool IsEqualToLarge(int value, JsonTree otherTree, int other)
    {
        JsonType type = TypeOf(value);
        if (type == JsonType.String)
            return StringLength(value) == otherTree.StringLength(other) && AreSame(Text(value), otherTree.Text(other));
        if (CountChildren(value) != otherTree.CountChildren(other))
            return false;
        ChildEnumerator elements = otherTree.Children(other);
        foreach (int child in Children(value))
        {
            int otherChild = type == JsonType.Array && elements.MoveNext()
                ? elements.Current
                : otherTree.Member(other, Name(child));
            if (otherChild == None || !IsEqual(child, otherTree, otherChild))
                return false;
        }
        return true;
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

    /// <summary>The elements of an array. <paramref name="listed"/> is null for a reference.</summary>
    public readonly struct ElementList(JsonTree tree, int array, List<int>? listed)
    {
        public int Count { get; } = listed?.Count ?? tree.CountChildren(array);

        public int this[int index] => listed?[index] ?? Load(index);

        private int Load(int index)
        {
            tree.Limits.SpendSteps();
            return tree.References!.Child(array, index);
        }
    }

    /// <summary>Enumerates children, and charges one step of the command's work budget for each.</summary>
    public struct ChildEnumerator
    {
        private readonly JsonTree _tree;
        private readonly int _reference, _end;
        private int _next; // the number of the next child, or its index if the parent is a reference

        internal ChildEnumerator(JsonTree tree, int parent)
        {
            _tree = tree;
            _reference = tree.IsReference(parent) ? parent : None;
            _next = _reference == None ? parent + 1 : 0;
            _end = _reference == None ? tree.SubtreeEnd(parent) : tree.CountChildren(parent);
        }

        public int Current { get; private set; }

        public readonly ChildEnumerator GetEnumerator() => this;

        public bool MoveNext()
        {
            if (_next == _end)
                return false;
            _tree.Limits.SpendSteps();
            Current = _reference == None ? _next : _tree.References!.Child(_reference, _next);
            _next = _reference == None ? _tree.SubtreeEnd(_next) : _next + 1;
            return true;
        }
    }
}
