using System.Text;
using Torc.Commands.Json.Fragments;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>
/// Streams the text of a large value as the reply to JSON.GET. The reply begins with its length, so a first pass
/// produces the text only to measure it. That pass reads the fragments in their stored order, but the second has to
/// jump between them, because an object's members are stored by hash (<see cref="MemberWindow"/>).
/// </summary>
/// <remarks>
/// The traversal is an iterator, so that it can pause anywhere. It yields the rank of the fragment that it needs next,
/// or <see cref="Pause"/>, and finds that fragment in <see cref="_fragment"/> when it continues.
/// </remarks>
/// <param name="root">The value's first fragment.</param>
/// <param name="isInArray">Whether the value is the only match of a JSONPath, which is returned in an array.</param>
/// <param name="indenter">The layout of the text.</param>
/// <param name="memoryBytes">The memory for sorting members.</param>
internal sealed class JsonTextProducer(Fragment root, bool isInArray, JsonIndenter indenter, long memoryBytes)
    : ReplyProducer
{
    private const int Pause = -1;
    private const int StepBytes = 16 << 10;

    /// <summary>An object gets this fraction of the memory even if the objects around it hold all of it.</summary>
    private const int NestedDivisor = 32;

    private readonly ByteWriter _fragment = ByteWriter.Small(), _measured = ByteWriter.Small();
    private readonly List<(long Sequence, int Length)> _members = [];
    private readonly Stack<MemberWindow> _windows = new();
    private IEnumerator<int>? _traversal;
    private ByteWriter _to = null!;
    private int _rank = root.Rank, _stepStart;
    private long _length;

    public override bool NeedsMeasuring => true;

    public override int? NextRank => _rank;

    public override long RetainedBytes => _windows.Sum(static window => window.Bytes);

    /// <summary>Whether the members of objects have to be in order, which does not affect the length.</summary>
    private bool IsWriting => _to != _measured;

    public ContentRange RangeIn(LargeRow row) => ContentRange.OfRanks(row, root.Rank, root.Summary.Fragments);

    public override bool Measure(ReadOnlySpan<byte> packed)
    {
        bool needsMore = Write(packed, _measured);
        _length += _measured.Length;
        _measured.Clear();
        return needsMore;
    }

    public override void Begin(ByteWriter to)
    {
        to.Write(Encoding.ASCII.GetBytes($"${_length}\r\n"));
        _measured.Dispose();
        _windows.Clear();
        indenter.Reset();
        _traversal = null;
        _rank = root.Rank;
    }

    public override bool Write(ReadOnlySpan<byte> packed, ByteWriter to)
    {
        _to = to;
        _stepStart = to.Length;
        _traversal ??= WriteAll().GetEnumerator();
        for (int rank = _rank; rank <= _rank && !packed.IsEmpty;)
        {
            if (rank < _rank)
            {
                packed = packed[PackedElements.FirstLength(RowKind.JsonFragments, packed)..];
                rank++;
                continue;
            }
            _fragment.Clear();
            _fragment.Write(PackedElements.Read(RowKind.JsonFragments, packed).Name);
            if (!_traversal.MoveNext())
                return false;
            if (_traversal.Current == Pause)
                break;
            _rank = _traversal.Current;
        }
        return true;
    }

    public override void End(ByteWriter to)
    {
        to.Write("\r\n"u8);
        _fragment.Dispose();
    }

    private void Append(ReadOnlySpan<byte> text) => indenter.Write(text, _to);

    private IEnumerable<int> WriteAll()
    {
        Append(isInArray ? "["u8 : default);
        foreach (int wanted in WriteValue(root.Type, root.Rank, root.Rank + root.Summary.Fragments))
            yield return wanted;
        Append(isInArray ? "]"u8 : default);
    }

    private IEnumerable<int> WriteValue(JsonType type, int rank, int end) =>
        type == JsonType.String ? WriteString(rank, end)
            : type == JsonType.Object && IsWriting ? WriteObject(rank, end)
            : WriteInStoredOrder(type == JsonType.Object, rank, end);

    private IEnumerable<int> WriteString(int rank, int end)
    {
        _to.WriteByte((byte)'"');
        while (rank < end)
        {
            yield return rank++;
            if (!FragmentCodec.IsBranch(_fragment.Written))
                JsonText.Escape(_fragment.Written[1..], _to);
        }
        _to.WriteByte((byte)'"');
    }

    private IEnumerable<int> WriteInStoredOrder(bool isObject, int rank, int end)
    {
        Append(isObject ? "{"u8 : "["u8);
        for (bool isFirst = true; rank < end;)
        {
            yield return rank++;
            if (FragmentCodec.IsBranch(_fragment.Written))
                continue;
            Append(isFirst ? default : ","u8);
            isFirst = false;
            _members.Clear();
            ReadOnlySpan<byte> leaf = _fragment.Written;
            ReadOnlySpan<byte> text = isObject ? FragmentCodec.ReadObjectLeaf(leaf, _members)[1..^1] : leaf[2..^1];
            if (JsonReference.IndexIn(text) < 0)
            {
                Append(text);
                continue;
            }
            int first = rank;
            rank += FragmentsBehind(text);
            foreach (int wanted in WriteWithReferences(text.ToArray(), first))
                yield return wanted;
        }
        Append(isObject ? "}"u8 : "]"u8);
    }

    private IEnumerable<int> WriteObject(int first, int end)
    {
        var window = new MemberWindow(Math.Max(memoryBytes - RetainedBytes, memoryBytes / NestedDivisor));
        _windows.Push(window);
        bool isFirst = true;
        do
        {
            for (int rank = first; rank < end; rank += 1 + OfferMembers(window, rank))
                yield return rank;
            while (!window.IsEmpty)
            {
                foreach (MemberWindow.Member member in window.Take())
                {
                    bool isCopied = member.LeafRank == MemberWindow.Member.Copied;
                    if (!isCopied)
                        yield return member.LeafRank;
                    Append(isFirst ? "{"u8 : ","u8);
                    isFirst = false;
                    ReadOnlySpan<byte> text =
                        isCopied ? window.TextOf(member) : _fragment.Written.Slice(member.Start, member.Length);
                    if (member.ValueRank == 0)
                    {
                        Append(text);
                    }
                    else
                    {
                        foreach (int wanted in WriteWithReferences(text.ToArray(), member.ValueRank))
                            yield return wanted;
                    }
                    if (_to.Length - _stepStart > StepBytes)
                        yield return Pause;
                }
            }
        }
        while (window.TryBeginNextPass());
        _windows.Pop();
        Append("}"u8);
    }

    /// <summary>Offers the current fragment's members, and returns the number of fragments they refer to.</summary>
    private int OfferMembers(MemberWindow window, int rank)
    {
        ReadOnlySpan<byte> leaf = _fragment.Written;
        if (FragmentCodec.IsBranch(leaf))
            return 0;
        _members.Clear();
        int start = leaf.Length - FragmentCodec.ReadObjectLeaf(leaf, _members).Length + 1, fragments = 0;
        bool hasReferences = JsonReference.IndexIn(leaf[start..]) >= 0;
        foreach ((long sequence, int length) in _members)
        {
            ReadOnlySpan<byte> member = leaf.Slice(start, length);
            int own = hasReferences ? FragmentsBehind(member) : 0;
            if (window.Wants(sequence))
                window.Add(sequence, member, own == 0 ? 0 : rank + 1 + fragments, rank, start);
            fragments += own;
            start += length + 1;
        }
        return fragments;
    }

    /// <summary>Writes text whose references begin at a rank.</summary>
    private IEnumerable<int> WriteWithReferences(ReadOnlyMemory<byte> text, int rank)
    {
        for (int at; (at = JsonReference.IndexIn(text.Span)) >= 0;)
        {
            Append(text.Span[..at]);
            int end = rank + JsonReference.Read(text.Span[at..], out int length);
            JsonType type = JsonText.TypeOf(text.Span[at..]);
            text = text[(at + length)..];
            foreach (int wanted in WriteValue(type, rank, end))
                yield return wanted;
            rank = end;
        }
        Append(text.Span);
    }

    /// <summary>The number of fragments that the references in a text stand for.</summary>
    private static int FragmentsBehind(ReadOnlySpan<byte> text)
    {
        int fragments = 0;
        for (int at; (at = JsonReference.IndexIn(text)) >= 0; text = text[(at + 1)..])
            fragments += JsonReference.Read(text[at..], out _);
        return fragments;
    }
}
