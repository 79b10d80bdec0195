using Torc.Core.Rows;
using Torc.Core.Rows.Steps;

namespace Torc.Commands.Strings.Bits;

/// <summary>
/// Counts and searches the bits of a long string in steps. It remembers the number of 1 bits in each block that it has
/// read, so a write between two steps invalidates only the blocks that it changes.
/// </summary>
internal sealed class BlockCounts : IEditFollower
{
    private const int ByteBits = 8, Unknown = -1;

    /// <summary>Counting bits is this many times as fast as searching a list.</summary>
    private const int SpeedFactor = 8;

    private const int BlocksPerStep = 16;

    private readonly List<int> _counts = [];
    private int _blockBytes = 1;

    private long BlockBits => (long)_blockBytes * ByteBits;

    /// <inheritdoc cref="BitSpan.Count(in StringParts, long, long)"/>
    public static long Count(scoped in RowView row, scoped in StringParts value, long first, long last)
    {
        if (Open(row, first, last, out CommandProgress progress) is not { } blocks)
            return BitSpan.Count(value, first, last);
        long count = 0;
        for (long at = first, end; at <= last; at = end + 1)
        {
            end = blocks.EndOf(at, last);
            count += blocks.CountIfWhole(value, at, end, progress) ?? BitSpan.Count(value, at, end);
        }
        return count;
    }

    /// <inheritdoc cref="BitSpan.Find(in StringParts, bool, long, long)"/>
    public static long Find(scoped in RowView row, scoped in StringParts value, bool isSet, long first, long last)
    {
        if (Open(row, first, last, out CommandProgress progress) is not { } blocks)
            return BitSpan.Find(value, isSet, first, last);
        for (long at = first, end; at <= last; at = end + 1)
        {
            end = blocks.EndOf(at, last);
            // The first block is searched at once, because that often ends after a few bytes.
            if (at > first && blocks.CountIfWhole(value, at, end, progress) == (isSet ? 0 : blocks.BlockBits))
                continue;
            if (BitSpan.Find(value, isSet, at, end) is >= 0 and long found)
                return found;
        }
        return -1;
    }

    long IEditFollower.OnSplice(long offset, long removed, long added)
    {
        long last = removed == added ? (offset + added - 1) / _blockBytes : long.MaxValue, invalidated = 0;
        for (int block = (int)(offset / _blockBytes); block < _counts.Count && block <= last; block++)
        {
            invalidated += _counts[block] == Unknown ? 0 : _blockBytes / SpeedFactor;
            _counts[block] = Unknown;
        }
        return invalidated;
    }

    /// <summary>Returns null if the range takes less than a step.</summary>
    private static BlockCounts? Open(scoped in RowView row, long first, long last, out CommandProgress progress)
    {
        progress = CommandProgress.Of(row);
        if (row.Large is null || (last - first) / ByteBits / SpeedFactor < progress.StepBytes / BlocksPerStep)
            return null;
        BlockCounts blocks = progress.Resume<BlockCounts>();
        blocks._blockBytes = Math.Max(progress.StepBytes / BlocksPerStep, 1) * SpeedFactor;
        return blocks;
    }

    private long EndOf(long at, long last) => Math.Min(last, (((at / BlockBits) + 1) * BlockBits) - 1);

    private long? CountIfWhole(scoped in StringParts value, long first, long last, CommandProgress progress)
    {
        if (last - first + 1 < BlockBits)
            return null;
        int block = (int)(first / BlockBits);
        while (_counts.Count <= block)
            _counts.Add(Unknown);
        if (_counts[block] == Unknown)
        {
            _counts[block] = (int)BitSpan.Count(value, first, last);
            progress.Advance(_blockBytes / SpeedFactor);
        }
        return _counts[block];
    }
}
