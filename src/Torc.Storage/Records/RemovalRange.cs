using Torc.Base;

namespace Torc.Storage.Records;

/// <summary>
/// The version field of a Forget or Drop record. Recovery needs only the end offset. The rest tells compaction when the
/// record can go, and may be 0.
/// <code>
///   0                    8                   15       16
///   +--------------------+-------------------+--------+
///   | end offset, i64    | first segment, u56| copies |
///   +--------------------+-------------------+--------+
/// </code>
/// </summary>
/// <param name="EndOffset">The record cancels the records before this log offset.</param>
/// <param name="FirstSequence">The first segment that may hold such a record, or 0 if that is unknown.</param>
/// <param name="Copies">How often compaction has copied the record, up to <see cref="CopiesMax"/>.</param>
internal readonly record struct RemovalRange(long EndOffset, long FirstSequence, int Copies = 0)
{
    /// <summary>
    /// A record may be copied once just because an older segment was still being removed. After this many copies, it
    /// counts as data.
    /// </summary>
    private const int CopiesMax = 2;
    private const int CopiesShift = 56;

    /// <summary>Whether compaction should expect to drop the record, because its key was short-lived.</summary>
    public bool IsProbablyGarbage => FirstSequence != 0 && Copies < CopiesMax;

    public RemovalRange Copied => IsProbablyGarbage ? this with { Copies = Copies + 1 } : this;

    public Unsigned128 AsVersion => new((ulong)FirstSequence | ((ulong)Copies << CopiesShift), (ulong)EndOffset);

    public static RemovalRange Of(Unsigned128 version) => new(
        (long)version.Low, (long)version.High & ((1L << CopiesShift) - 1), (int)(version.High >> CopiesShift));
}
