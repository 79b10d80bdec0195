using Torc.Base;

namespace Torc.Storage.Records;

/// <summary>
/// The version field of a Forget or Drop record. Recovery needs only the end offset. The rest tells compaction when the
/// record can go, and is 0 in the logs of version 0.2.0 and earlier.
/// <code>
///   0                    8                   15       16
///   +--------------------+-------------------+--------+
///   | end offset, i64    | first segment, u56| copies |
///   +--------------------+-------------------+--------+
/// </code>
/// </summary>
/// <param name="EndOffset">The record cancels the records before this log offset.</param>
/// <param name="FirstSequence">The first segment that may hold such a record, or 0 if that is unknown.</param>
/// <param name="Copies">How often compaction has copied the record, up to <see cref="HopefulCopiesMax"/>.</param>
internal readonly record struct RemovalRange(long EndOffset, long FirstSequence, int Copies = 0)
{
    /// <summary>A first copy may only mean that the segment before it was not removed yet.</summary>
    private const int HopefulCopiesMax = 2;
    private const int CopiesShift = 56;

    /// <summary>Whether compaction should expect to drop the record, because its key was short-lived.</summary>
    public bool IsProbablyGarbage => FirstSequence != 0 && Copies < HopefulCopiesMax;

    public RemovalRange Copied => IsProbablyGarbage ? this with { Copies = Copies + 1 } : this;

    public Unsigned128 AsVersion => new((ulong)FirstSequence | ((ulong)Copies << CopiesShift), (ulong)EndOffset);

    public static RemovalRange Of(Unsigned128 version) => new(
        (long)version.Low, (long)version.High & ((1L << CopiesShift) - 1), (int)(version.High >> CopiesShift));
}
