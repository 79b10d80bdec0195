using System.Collections;
using Torc.Commands.Migration;
using Torc.Core.Maps;

namespace Torc.Cli.Migration.Sources;

/// <summary>
/// Decides whether some files hold all keys of a Redis Cluster, from the hash slots that their keys occupy.
/// </summary>
/// <remarks>
/// No file lists the slots that its node owns, and only Redis 7.4 and Valkey 8 or later record that the node is part of
/// a cluster at all. But keys spread evenly over the slots, so a missing primary leaves empty ranges that are too long
/// to occur by chance. A few hundred keys that differ only in a counter can leave such ranges too, because CRC-16 is
/// linear. With so few keys, the verdict is therefore only <c>Doubtful</c>, unless the file is marked as coming from a
/// cluster.
/// </remarks>
internal sealed class SlotCoverage
{
    private const int GapSlotsMin = 256, ConclusiveSlotsMin = 300;
    private const double ChanceMax = 1e-9;

    /// <summary>
    /// A single file from a cluster with two or more primaries lacks about half of the slots, or more.
    /// </summary>
    private const int SingleFileMissingSlotsMin = Slots.Count * 45 / 100;

    private readonly BitArray _all = new(Slots.Count), _current = new(Slots.Count);
    private int _files;
    private bool _isCluster, _isStandalone;

    internal enum Verdict
    {
        Complete,
        Doubtful,
        Partial,
    }

    /// <summary>The first and last slot of the longest range without a key. It may wrap around.</summary>
    internal (int First, int Last) LongestGap
    {
        get
        {
            (int first, int length) = Gaps().MaxBy(static gap => gap.Length);
            return (first, (first + length - 1) % Slots.Count);
        }
    }

    internal void Add(SourceRecord record)
    {
        switch (record)
        {
            case ClusterModeRecord origin:
                _isCluster |= origin.IsClusterNode;
                _isStandalone |= !origin.IsClusterNode;
                break;
            case KeyRecord key:
                _current[Slots.Of(key.Value.Key)] = true;
                _isStandalone |= key.Database > 0;
                break;
            case UnsupportedRecord unsupported:
                _current[Slots.Of(unsupported.Key)] = true;
                break;
            // The first argument is nearly always a key, and a few stray slots only split a gap.
            case CommandRecord([_, var key, _, ..]):
                _current[Slots.Of(key)] = true;
                break;
        }
    }

    /// <summary>Returns a slot in which both this file and an earlier one have keys, if there is one.</summary>
    internal int? EndFileAndFindOverlap()
    {
        int shared = Enumerable.Range(0, Slots.Count).FirstOrDefault(slot => _all[slot] && _current[slot], -1);
        _all.Or(_current);
        _current.SetAll(false);
        _files++;
        return shared < 0 ? null : shared;
    }

    internal Verdict Evaluate()
    {
        int[] gaps = [.. Gaps().Select(static gap => gap.Length)];
        if (gaps.Length == 0 || (_isStandalone && !_isCluster))
            return Verdict.Complete;
        // Count the slots in gaps that are too long to occur by chance among evenly spread keys.
        int missing = gaps.Where(length => length >= GapSlotsMin
            && gaps.Length * Math.Pow(1 - ((double)length / Slots.Count), gaps.Length - 1) < ChanceMax).Sum();
        int halfOfAPrimary = Slots.Count / (2 * (_files + 1));
        bool hasRoomForAPrimary = Math.Max(missing, gaps.Max()) >= halfOfAPrimary;
        if (_isCluster && _files == 1 && hasRoomForAPrimary)
            return Verdict.Partial;
        if (gaps.Length >= ConclusiveSlotsMin && missing >= (_files == 1 ? SingleFileMissingSlotsMin : halfOfAPrimary))
            return Verdict.Partial;
        return missing >= halfOfAPrimary || (_files > 1 && hasRoomForAPrimary) ? Verdict.Doubtful : Verdict.Complete;
    }

    /// <summary>The range of empty slots after each occupied slot, which may have the length 0.</summary>
    private IEnumerable<(int First, int Length)> Gaps()
    {
        int[] occupied = [.. Enumerable.Range(0, Slots.Count).Where(_all.Get)];
        return occupied.Zip(
            occupied.Skip(1).Concat(occupied.Take(1).Select(static slot => slot + Slots.Count)),
            static (slot, next) => ((slot + 1) % Slots.Count, next - slot - 1));
    }
}
