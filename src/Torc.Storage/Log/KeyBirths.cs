using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>
/// Remembers in which segment a recently written key was inserted, which is its birth. The key's Forget record then
/// has to outlive only the segments since its birth. Without that, old data that never changes would retain the Forget
/// record of every short-lived key.
/// </summary>
/// <remarks>
/// Invariant: each record of a live key is in the segment of its birth or a later one, or is cancelled by an earlier
/// Forget or Drop record. A birth may always become <see cref="Unknown"/>, which stands for the start of the log. That
/// happens at a restart, to large rows, and to records that have not been rewritten for a while, which bounds the
/// memory. Storing the birth in each record would need a new segment format.
/// </remarks>
internal sealed class KeyBirths(StorageOptions options, SegmentTable segments)
{
    public const long Unknown = 0;

    /// <summary>The number of recent segments that keep their births after they have left memory.</summary>
    private const int ColdSegmentsMax = 2;

    /// <summary>
    /// If recovery could not read the whole log, a key that seems new may have a record that a later recovery finds.
    /// </summary>
    private readonly bool _isEnabled = options is { Mode: not StorageMode.Memory, KeyBirthsLogBytesMax: > 0 }
        && segments.MissingSequences.Count == 0 && !segments.InLogOrder.Any(static segment => segment.IsDamaged);

    private long _trimmedAtSequence;

    /// <summary>Sets the birth of a record that has just been written.</summary>
    public void Note(Segment segment, int offset, long birth, Segment active)
    {
        if (birth == Unknown || !_isEnabled)
            return;
        if (_trimmedAtSequence != active.Sequence)
            Trim(active);
        segment.Births.Set(offset, birth, active.Sequence);
    }

    private void Trim(Segment active)
    {
        _trimmedAtSequence = active.Sequence;
        foreach (Segment segment in segments.InLogOrder)
        {
            if (active.Sequence - segment.Sequence > ColdSegmentsMax
                && (!segment.IsResident || active.BaseOffset - segment.BaseOffset > options.KeyBirthsLogBytesMax))
                segment.Births.Clear();
        }
    }
}
