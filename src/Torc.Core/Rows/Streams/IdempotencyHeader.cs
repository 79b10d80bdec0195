namespace Torc.Core.Rows.Streams;

/// <summary>A stream's settings and counters for idempotent XADD.</summary>
/// <param name="DurationSeconds">How long an idempotency ID is kept, counted from the time in its entry's ID.</param>
/// <param name="IdsMax">How many idempotency IDs are kept for each producer.</param>
/// <param name="Added">The number of idempotency IDs that were ever recorded.</param>
/// <param name="Duplicates">The number of entries that were recognized as duplicates.</param>
public readonly record struct IdempotencyHeader(long DurationSeconds, long IdsMax, long Added, long Duplicates)
{
    public const int DurationLimitSeconds = 86_400, IdsLimit = 10_000;

    public static IdempotencyHeader Default => new(DurationSeconds: 100, IdsMax: 100, Added: 0, Duplicates: 0);

    public bool IsValid => DurationSeconds is >= 1 and <= DurationLimitSeconds && IdsMax is >= 1 and <= IdsLimit;

    public bool HasDefaultSettings => DurationSeconds == Default.DurationSeconds && IdsMax == Default.IdsMax;

    public void Write(ByteWriter to)
    {
        to.WriteNumber((ulong)DurationSeconds);
        to.WriteNumber((ulong)IdsMax);
        to.WriteNumber((ulong)Added);
        to.WriteNumber((ulong)Duplicates);
    }

    internal static IdempotencyHeader Read(ref PackedParts parts) =>
        new((long)parts.ReadNumber(), (long)parts.ReadNumber(), (long)parts.ReadNumber(), (long)parts.ReadNumber());
}
