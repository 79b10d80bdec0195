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
    private const int MembersPerLine = 16;
    private const int BytesPerSet = 16;
    private const int BytesPerBlock = BlockMax * 4 + 40;

    private readonly Column<Set> _sets = new();
    private readonly BlobHeap _small = new();
    private readonly List<List<Block>?> _large = [];
    private readonly Stack<int> _freeLarge = new();
    private long _bytes;

    public long Bytes => _bytes + _small.Bytes;

    /// <summary>The total number of members in all sets.</summary>
    public long Members { get; private set; }

    public int Count(int set) => _sets[set].Count;

    public void Approach(int set) => _sets.Approach(set);

    /// <summary>Prefetches into the CPU cache the block of the set that would contain the number.</summary>
    public void ApproachMembers(int set, int number)
    {
        Set found = _sets[set];
        if (found.Count < 2)
            return;
        Span<Block> blocks = found.Room.Length > 0 ? default : CollectionsMarshal.AsSpan(_large[found.Large]);
        Span<int> members = blocks.IsEmpty ? _small.As<int>(found.Room)[..found.Count] : blocks[BlockOf(blocks, number)].Members;
        for (int at = 0; at < members.Length; at += MembersPerLine)
            Paging.Approach(ref members[at]);
    }

    /// <summary>
    /// Returns the next contiguous run of members at or after <paramref name="from"/>, which is empty only if there are
    /// no more. The span is valid until the next modification.
    /// </summary>
    public ReadOnlySpan<int> From(int set, int from)
    {
        if (_sets[set].Count == 0)
            return default;
        ref Set found = ref _sets.At(set);
        if (found.Count == 1 || found.Room.Length > 0)
        {
            ReadOnlySpan<int> members = found.Count == 1 ? new ReadOnlySpan<int>(in found.Only) : _small.As<int>(found.Room)[..found.Count];
            return members[Place(members, from)..];
        }
        Span<Block> blocks = CollectionsMarshal.AsSpan(_large[found.Large]);
        int index = BlockOf(blocks, from);
        Span<int> rest = blocks[index].Members[Place(blocks[index].Members, from)..];
        return rest.IsEmpty && index + 1 < blocks.Length ? blocks[index + 1].Members : rest;
    }

    public int Next(int set, int from) => From(set, from) is [int first, ..] ? first : Paging.End;

    /// <summary>Sets the window's bits for the members in its range. Returns the cost in work units.</summary>
    public int AddTo(int set, Window window)
    {
        int work = 4;
        for (ReadOnlySpan<int> members = From(set, window.Start); !members.IsEmpty; members = From(set, members[^1] + 1))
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
        ref Set found = ref _sets.At(set);
        Members++;
        if (found.Count == 0)
        {
            found = new Set { Count = 1, Only = number };
            _bytes += BytesPerSet;
            return;
        }
        if (found.Count == 1 || found.Room.Length == found.Count * 4)
            Grow(ref found);
        if (found.Room.Length > 0)
            Insert(_small.As<int>(found.Room), found.Count, number);
        else
            AddToBlocks(_large[found.Large]!, number);
        found.Count++;
    }

    /// <summary>Removes a number, which must be in the set.</summary>
    public void Remove(int set, int number)
    {
        ref Set found = ref _sets.At(set);
        Members--;
        if (found.Count == 1)
            _bytes -= BytesPerSet;
        else if (found.Room.Length > 0)
            Delete(_small.As<int>(found.Room)[..found.Count], number);
        else
            RemoveFromBlocks(_large[found.Large]!, number);
        if (--found.Count != 1)
            return;
        int only = found.Room.Length > 0 ? _small.As<int>(found.Room)[0] : _large[found.Large]![0].Members[0];
        if (found.Room.Length == 0)
        {
            _large[found.Large] = null;
            _freeLarge.Push(found.Large);
            _bytes -= BytesPerBlock;
        }
        _small.Free(found.Room);
        found = new Set { Count = 1, Only = only };
    }

    /// <summary>Returns the index of the first member that is greater than or equal to the number.</summary>
    private static int Place(ReadOnlySpan<int> members, int number)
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

    private static void Insert(Span<int> room, int count, int number)
    {
        int place = room[count - 1] < number ? count : Place(room[..count], number);
        room[place..count].CopyTo(room[(place + 1)..]);
        room[place] = number;
    }

    private static void Delete(Span<int> members, int number)
    {
        int place = Place(members, number);
        Check.That(members[place] == number);
        members[(place + 1)..].CopyTo(members[place..]);
    }

    private void Grow(ref Set set)
    {
        Blob old = set.Room;
        ReadOnlySpan<int> members = set.Count == 1 ? new ReadOnlySpan<int>(in set.Only) : _small.As<int>(old);
        if (set.Count < BlockMax)
        {
            set.Room = _small.Allocate(set.Count * 8);
            members.CopyTo(_small.As<int>(set.Room));
        }
        else
        {
            if (!_freeLarge.TryPop(out int index))
            {
                index = _large.Count;
                _large.Add(null);
            }
            _large[index] = [NewBlock(members)];
            (set.Room, set.Only) = (default, index);
        }
        _small.Free(old);
    }

    private Block NewBlock(ReadOnlySpan<int> members)
    {
        var block = new Block { Room = new int[BlockMax], Count = members.Length, First = members[0] };
        members.CopyTo(block.Room);
        _bytes += BytesPerBlock;
        return block;
    }

    private void AddToBlocks(List<Block> blocks, int number)
    {
        int index = BlockOf(CollectionsMarshal.AsSpan(blocks), number);
        ref Block block = ref CollectionsMarshal.AsSpan(blocks)[index];
        if (block.Count < BlockMax)
        {
            Insert(block.Room, block.Count++, number);
            block.First = block.Room[0];
        }
        else if (index == blocks.Count - 1 && number > block.Room[^1])
        {
            blocks.Add(NewBlock([number]));
        }
        else
        {
            block.Count /= 2;
            blocks.Insert(index + 1, NewBlock(block.Room.AsSpan(block.Count)));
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
        block.First = block.Room[0];
        if (index > 0 && all[index - 1].Count + block.Count <= BlockMax / 2)
        {
            block.Members.CopyTo(all[index - 1].Room.AsSpan(all[index - 1].Count));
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
        public int Only;
        public Blob Room;

        /// <summary>
        /// For a large set (several members and no buffer), the index of its block list. It shares the field of the
        /// inline member.
        /// </summary>
        public readonly int Large => Only;
    }

    private struct Block
    {
        public int[] Room;
        public int Count;
        public int First;

        public readonly Span<int> Members => Room.AsSpan(0, Count);
    }
}
