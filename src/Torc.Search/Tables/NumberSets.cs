using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Search.Tables;

/// <summary>
/// Sorted sets of integers, such as the posting list of each term. A single member is stored inline, and a small set in
/// a <see cref="BlobHeap"/>. Only a large set allocates objects: it is a list of short blocks, so that an insert or
/// delete moves little data.
/// </summary>
internal sealed class NumberSets
{
    private const int BlockMax = 256;
    private const int MembersPerCacheLine = 16;
    private const int BytesPerSet = 16;
    private const int BytesPerBlock = BlockMax * 4 + 40;

    private readonly Column<Set> _sets = new();
    private readonly BlobHeap _small = new();
    private readonly List<List<Block>?> _large = [];
    private readonly Stack<int> _freeLarge = new();
    private long _bytes;

    public long Bytes => _bytes + _small.Bytes;

    /// <summary>The total number of members in all sets.</summary>
    public long TotalMembers { get; private set; }

    public int Count(int set) => _sets[set].Count;

    public void Prefetch(int set) => _sets.Prefetch(set);

    /// <summary>Prefetches into the CPU cache the block of the set that would contain the number.</summary>
    public void PrefetchMembers(int set, int number)
    {
        Set found = _sets[set];
        if (found.Count < 2)
            return;
        Span<Block> blocks = found.Buffer.Length > 0 ? default : CollectionsMarshal.AsSpan(_large[found.LargeIndex]);
        Span<int> members = blocks.IsEmpty ? _small.As<int>(found.Buffer)[..found.Count] : blocks[BlockOf(blocks, number)].Members;
        for (int at = 0; at < members.Length; at += MembersPerCacheLine)
            Paging.Prefetch(ref members[at]);
    }

    /// <summary>
    /// Returns the next contiguous run of members at or after <paramref name="from"/>, which is empty only if there are
    /// no more. The span is valid until the next modification.
    /// </summary>
    public ReadOnlySpan<int> BlockFrom(int set, int from)
    {
        if (_sets[set].Count == 0)
            return default;
        ref Set found = ref _sets.RefAt(set);
        if (found.Count == 1 || found.Buffer.Length > 0)
        {
            ReadOnlySpan<int> members = found.Count == 1 ? new ReadOnlySpan<int>(in found.Inline) : _small.As<int>(found.Buffer)[..found.Count];
            return members[LowerBound(members, from)..];
        }
        Span<Block> blocks = CollectionsMarshal.AsSpan(_large[found.LargeIndex]);
        int index = BlockOf(blocks, from);
        Span<int> rest = blocks[index].Members[LowerBound(blocks[index].Members, from)..];
        return rest.IsEmpty && index + 1 < blocks.Length ? blocks[index + 1].Members : rest;
    }

    public int Next(int set, int from) => BlockFrom(set, from) is [int first, ..] ? first : Paging.EndOfIds;

    /// <summary>
    /// Sets the members' bits in a window, which is a bitmap of consecutive IDs. Returns the estimated cost, in units
    /// of about 10 ns.
    /// </summary>
    public int AddTo(int set, Window window)
    {
        int work = 4;
        for (ReadOnlySpan<int> members = BlockFrom(set, window.Start); !members.IsEmpty; members = BlockFrom(set, members[^1] + 1))
        {
            foreach (int member in members)
            {
                if (member >= window.End)
                    return work;
                window.Add(member);
            }
            work += members.Length / 8;
        }
        return work;
    }

    /// <summary>Adds a number, which must not already be in the set.</summary>
    public void Add(int set, int number)
    {
        ref Set found = ref _sets.RefAt(set);
        TotalMembers++;
        if (found.Count == 0)
        {
            found = new Set { Count = 1, Inline = number };
            _bytes += BytesPerSet;
            return;
        }
        if (found.Count == 1 || found.Buffer.Length == found.Count * 4)
            Grow(ref found);
        if (found.Buffer.Length > 0)
            Insert(_small.As<int>(found.Buffer), found.Count, number);
        else
            AddToBlocks(_large[found.LargeIndex]!, number);
        found.Count++;
    }

    /// <summary>Removes a number, which must be in the set.</summary>
    public void Remove(int set, int number)
    {
        ref Set found = ref _sets.RefAt(set);
        TotalMembers--;
        if (found.Count == 1)
            _bytes -= BytesPerSet;
        else if (found.Buffer.Length > 0)
            Delete(_small.As<int>(found.Buffer)[..found.Count], number);
        else
            RemoveFromBlocks(_large[found.LargeIndex]!, number);
        if (--found.Count != 1)
            return;
        int only = found.Buffer.Length > 0 ? _small.As<int>(found.Buffer)[0] : _large[found.LargeIndex]![0].Members[0];
        if (found.Buffer.Length == 0)
        {
            _large[found.LargeIndex] = null;
            _freeLarge.Push(found.LargeIndex);
            _bytes -= BytesPerBlock;
        }
        _small.Free(found.Buffer);
        found = new Set { Count = 1, Inline = only };
    }

    /// <summary>Returns the index of the first member that is greater than or equal to the number.</summary>
    private static int LowerBound(ReadOnlySpan<int> members, int number)
    {
        int low = 0, high = members.Length;
        while (low < high)
        {
            int middle = (low + high) >> 1;
            (low, high) = members[middle] < number ? (middle + 1, high) : (low, middle);
        }
        return low;
    }

    /// <summary>
    /// Returns the index of the last block that starts at or before the number, or 0 if there is none.
    /// </summary>
    private static int BlockOf(ReadOnlySpan<Block> blocks, int number)
    {
        int low = 0, high = blocks.Length - 1;
        while (low < high)
        {
            int middle = (low + high + 1) >> 1;
            (low, high) = blocks[middle].First <= number ? (middle, high) : (low, middle - 1);
        }
        return low;
    }

    private static void Insert(Span<int> buffer, int count, int number)
    {
        int position = buffer[count - 1] < number ? count : LowerBound(buffer[..count], number);
        buffer[position..count].CopyTo(buffer[(position + 1)..]);
        buffer[position] = number;
    }

    private static void Delete(Span<int> members, int number)
    {
        int position = LowerBound(members, number);
        Check.That(members[position] == number);
        members[(position + 1)..].CopyTo(members[position..]);
    }

    private void Grow(ref Set set)
    {
        Blob old = set.Buffer;
        ReadOnlySpan<int> members = set.Count == 1 ? new ReadOnlySpan<int>(in set.Inline) : _small.As<int>(old);
        if (set.Count < BlockMax)
        {
            set.Buffer = _small.Allocate(set.Count * 8);
            members.CopyTo(_small.As<int>(set.Buffer));
        }
        else
        {
            if (!_freeLarge.TryPop(out int index))
            {
                index = _large.Count;
                _large.Add(null);
            }
            _large[index] = [NewBlock(members)];
            (set.Buffer, set.Inline) = (default, index);
        }
        _small.Free(old);
    }

    private Block NewBlock(ReadOnlySpan<int> members)
    {
        var block = new Block { Buffer = new int[BlockMax], Count = members.Length, First = members[0] };
        members.CopyTo(block.Buffer);
        _bytes += BytesPerBlock;
        return block;
    }

    private void AddToBlocks(List<Block> blocks, int number)
    {
        int index = BlockOf(CollectionsMarshal.AsSpan(blocks), number);
        ref Block block = ref CollectionsMarshal.AsSpan(blocks)[index];
        if (block.Count < BlockMax)
        {
            Insert(block.Buffer, block.Count++, number);
            block.First = block.Buffer[0];
        }
        else if (index == blocks.Count - 1 && number > block.Buffer[^1])
        {
            blocks.Add(NewBlock([number]));
        }
        else
        {
            block.Count /= 2;
            blocks.Insert(index + 1, NewBlock(block.Buffer.AsSpan(block.Count)));
            AddToBlocks(blocks, number);
        }
    }

    private void RemoveFromBlocks(List<Block> blocks, int number)
    {
        Span<Block> all = CollectionsMarshal.AsSpan(blocks);
        int index = BlockOf(all, number);
        ref Block block = ref all[index];
        Delete(block.Members, number);
        block.Count--;
        block.First = block.Buffer[0];
        if (index > 0 && all[index - 1].Count + block.Count <= BlockMax / 2)
        {
            block.Members.CopyTo(all[index - 1].Buffer.AsSpan(all[index - 1].Count));
            all[index - 1].Count += block.Count;
            block.Count = 0;
        }
        if (block.Count > 0)
            return;
        blocks.RemoveAt(index);
        _bytes -= BytesPerBlock;
    }

    private struct Set
    {
        public int Count;
        public int Inline;
        public Blob Buffer;

        /// <summary>
        /// For a large set (several members and no buffer), the index of its block list. It shares the field of the
        /// inline member.
        /// </summary>
        public readonly int LargeIndex => Inline;
    }

    private struct Block
    {
        public int[] Buffer;
        public int Count;
        public int First;

        public readonly Span<int> Members => Buffer.AsSpan(0, Count);
    }
}
