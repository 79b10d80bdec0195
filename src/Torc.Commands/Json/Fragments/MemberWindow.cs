using System.Runtime.InteropServices;

namespace Torc.Commands.Json.Fragments;

/// <summary>
/// Sorts the members of a large object in bounded memory. It is offered all members in their stored order, and keeps as
/// many of those with the lowest sequence numbers as fit. The others need a further pass. Members are grouped into
/// buckets of adjacent numbers, so that neither making room nor sorting takes long at once.
/// </summary>
/// <param name="bytesMax">The memory limit, which a single bucket may exceed.</param>
internal sealed class MemberWindow(long bytesMax)
{
    private const int BucketBits = 8, BucketOverheadBytes = 160;

    /// <summary>A longer member, which has a long name, is not copied. That bounds the size of a bucket.</summary>
    private const int CopiedBytesMax = 2 << 10;

    private readonly Dictionary<long, ByteWriter> _buckets = [];
    private readonly SortedSet<long> _numbers = [];
    private readonly List<Member> _taken = [];
    private readonly List<long> _sequences = [];
    private ByteWriter? _takenBucket;
    private long _first; // the buckets before it have been taken in earlier passes
    private long _end = long.MaxValue; // the first bucket that this pass has no room for

    public long Bytes { get; private set; }

    public bool IsEmpty => _buckets.Count == 0;

    public bool Wants(long sequence) => sequence >> BucketBits >= _first && sequence >> BucketBits < _end;

    /// <summary>Adds a member that the window <see cref="Wants"/>.</summary>
    /// <param name="sequence">The member's sequence number.</param>
    /// <param name="text">Its name, colon and value.</param>
    /// <param name="valueRank">The rank of its value's fragments, or 0 if the value is not a reference.</param>
    /// <param name="leafRank">The rank of its leaf.</param>
    /// <param name="start">The offset of the text in that leaf.</param>
    public void Add(long sequence, ReadOnlySpan<byte> text, int valueRank, int leafRank, int start)
    {
        if (_buckets.TryGetValue(sequence >> BucketBits, out ByteWriter? bucket))
        {
            Bytes -= SizeOf(bucket);
        }
        else
        {
            _buckets.Add(sequence >> BucketBits, bucket = ByteWriter.Small());
            _numbers.Add(sequence >> BucketBits);
        }
        bucket.WriteByte((byte)sequence);
        Varint.Write(bucket, (ulong)valueRank);
        Varint.Write(bucket, (ulong)text.Length);
        if (text.Length <= CopiedBytesMax)
        {
            bucket.Write(text);
        }
        else
        {
            Varint.Write(bucket, (ulong)leafRank);
            Varint.Write(bucket, (ulong)start);
        }
        Bytes += SizeOf(bucket);
        while (Bytes > bytesMax && _buckets.Count > 1)
        {
            _end = _numbers.Max;
            Remove(_end).Dispose();
        }
    }

    /// <summary>Removes the next few members, and returns them in order. They are valid until the next call.</summary>
    public Member[] Take()
    {
        _takenBucket?.Dispose();
        _takenBucket = Remove(_numbers.Min);
        _taken.Clear();
        _sequences.Clear();
        for (var from = new ByteReader(_takenBucket.Written); from.Remaining > 0;)
        {
            _sequences.Add(from.ReadByte());
            int valueRank = (int)Varint.Read(ref from), length = (int)Varint.Read(ref from);
            bool isCopied = length <= CopiedBytesMax;
            int leafRank = isCopied ? Member.Copied : (int)Varint.Read(ref from);
            int start = isCopied ? _takenBucket.Length - from.Remaining : (int)Varint.Read(ref from);
            _taken.Add(new Member(valueRank, leafRank, start, length));
            from.Take(isCopied ? length : 0);
        }
        return Array.ConvertAll(MemberOrder.Of(CollectionsMarshal.AsSpan(_sequences)), index => _taken[index]);
    }

    /// <summary>The text of a member that was copied.</summary>
    public ReadOnlySpan<byte> TextOf(Member member) => _takenBucket!.Written.Slice(member.Start, member.Length);

    /// <summary>Call it when the window is empty. Returns whether members are left for another pass.</summary>
    public bool TryBeginNextPass()
    {
        _takenBucket?.Dispose();
        _takenBucket = null;
        _first = _end;
        _end = long.MaxValue;
        return _first != long.MaxValue;
    }

    private static int SizeOf(ByteWriter bucket) => BucketOverheadBytes + bucket.Capacity;

    private ByteWriter Remove(long number)
    {
        _numbers.Remove(number);
        _buckets.Remove(number, out ByteWriter? bucket);
        Bytes -= SizeOf(bucket!);
        return bucket!;
    }

    /// <summary>A member whose text is a range of a leaf, or of the window if it was <see cref="Copied"/>.</summary>
    internal readonly record struct Member(int ValueRank, int LeafRank, int Start, int Length)
    {
        public const int Copied = -1;
    }
}
