namespace Torc.Core.Rows.Streams;

/// <summary>Visits one producer's unexpired idempotency IDs, oldest first. See <see cref="StreamProducers"/>.</summary>
public ref struct ProducerRecords
{
    private readonly ulong _oldestMs;
    private PackedParts _parts;

    internal ProducerRecords(ReadOnlySpan<byte> packed, ulong oldestMs)
    {
        _parts = new PackedParts(packed);
        _oldestMs = oldestMs;
    }

    public ReadOnlySpan<byte> IdempotencyId { readonly get; private set; }

    public StreamId EntryId { readonly get; private set; }

    public static void Write(ByteWriter to, ReadOnlySpan<byte> idempotencyId, StreamId entryId)
    {
        to.WriteLengthPrefixed(idempotencyId);
        to.WriteStreamId(entryId);
    }

    public bool MoveNext()
    {
        while (!_parts.Rest.IsEmpty)
        {
            IdempotencyId = _parts.ReadBytes();
            EntryId = _parts.ReadId();
            if (EntryId.Ms >= _oldestMs)
                return true;
        }
        return false;
    }

    public readonly int Count()
    {
        int count = 0;
        for (ProducerRecords rest = this; rest.MoveNext();)
            count++;
        return count;
    }

    /// <summary>The entry that was added with an idempotency ID, or null.</summary>
    public readonly StreamId? Find(scoped ReadOnlySpan<byte> idempotencyId)
    {
        for (ProducerRecords rest = this; rest.MoveNext();)
        {
            if (rest.IdempotencyId.SequenceEqual(idempotencyId))
                return rest.EntryId;
        }
        return null;
    }
}
