namespace Torc.Core.Rows.Streams;

/// <summary>
/// Visits the producers that have added entries with XADD IDMP, in the order of their names. This section follows a
/// stream's groups, and is absent until the stream uses idempotency or XNACK:
/// <code>
///  section   duration in seconds | IDs per producer | IDs ever added | duplicates | producers, up to the end
///  producer  length | name | milliseconds of the newest entry ID | length | records
///  record    length | idempotency ID | entry ID
/// </code>
/// </summary>
/// <remarks>
/// No timer removes expired records, because each removal would be a replicated write. Readers skip them.
/// <see cref="WriteWithRecord"/> drops the expired records of the producer that it changes, and every producer whose records
/// have all expired.
/// </remarks>
public ref struct StreamProducers
{
    private readonly ulong _oldestMs;
    private PackedParts _parts;
    private ReadOnlySpan<byte> _current;

    internal StreamProducers(ReadOnlySpan<byte> packed, long nowMs, IdempotencyHeader? defaults = null)
    {
        _parts = new PackedParts(packed);
        IsStored = !packed.IsEmpty;
        Header = IsStored ? IdempotencyHeader.Read(ref _parts) : defaults ?? IdempotencyHeader.Default;
        _oldestMs = (ulong)Math.Max(nowMs - (Header.DurationSeconds * 1000) + 1, 0);
    }

    /// <summary>Whether the stream has this section.</summary>
    public bool IsStored { get; }

    public IdempotencyHeader Header { get; }

    public ReadOnlySpan<byte> Name { readonly get; private set; }

    public ProducerRecords Records { readonly get; private set; }

    /// <summary>Appends a producer, with records that <see cref="ProducerRecords.Write"/> has written.</summary>
    public static void WriteProducer(ByteWriter to, ReadOnlySpan<byte> name, ReadOnlySpan<byte> records)
    {
        ulong newestMs = 0;
        for (var record = new ProducerRecords(records, oldestMs: 0); record.MoveNext();)
            newestMs = Math.Max(newestMs, record.EntryId.Ms);
        to.WriteLengthPrefixed(name);
        to.WriteNumber(newestMs);
        to.WriteLengthPrefixed(records);
    }

    public bool MoveNext()
    {
        while (_parts.Rest is { IsEmpty: false } rest)
        {
            Name = _parts.ReadBytes();
            ulong newestMs = _parts.ReadNumber();
            Records = new ProducerRecords(_parts.ReadBytes(), _oldestMs);
            _current = rest[..^_parts.Rest.Length];
            if (newestMs >= _oldestMs)
                return true;
        }
        return false;
    }

    public readonly (int Producers, int Ids) Count()
    {
        int producers = 0, ids = 0;
        for (StreamProducers rest = this; rest.MoveNext(); producers++)
            ids += rest.Records.Count();
        return (producers, ids);
    }

    /// <summary>The records of a producer; none if it is unknown.</summary>
    public readonly ProducerRecords RecordsOf(scoped ReadOnlySpan<byte> producer)
    {
        for (StreamProducers rest = this; rest.MoveNext();)
        {
            if (rest.Name.SequenceEqual(producer))
                return rest.Records;
        }
        return default;
    }

    /// <summary>Writes the section with one more duplicate counted.</summary>
    public readonly void WriteWithDuplicate(ByteWriter to)
    {
        (Header with { Duplicates = Header.Duplicates + 1 }).Write(to);
        to.Write(_parts.Rest);
    }

    /// <summary>Writes the section with a new record. A producer that is at its limit loses its oldest one.</summary>
    public readonly void WriteWithRecord(
        ByteWriter to, scoped ReadOnlySpan<byte> producer, scoped ReadOnlySpan<byte> idempotencyId, StreamId entryId)
    {
        using var records = new ByteWriter();
        ProducerRecords old = RecordsOf(producer);
        long excess = old.Count() + (old.Find(idempotencyId) is null ? 1 : 0) - Header.IdsMax;
        while (old.MoveNext())
        {
            if (!old.IdempotencyId.SequenceEqual(idempotencyId) && excess-- <= 0)
                ProducerRecords.Write(records, old.IdempotencyId, old.EntryId);
        }
        ProducerRecords.Write(records, idempotencyId, entryId);

        (Header with { Added = Header.Added + 1 }).Write(to);
        StreamProducers rest = this;
        bool hasMore = rest.MoveNext();
        for (; hasMore && rest.Name.SequenceCompareTo(producer) < 0; hasMore = rest.MoveNext())
            to.Write(rest._current);
        WriteProducer(to, producer, records.Written);
        for (; hasMore; hasMore = rest.MoveNext())
        {
            if (!rest.Name.SequenceEqual(producer))
                to.Write(rest._current);
        }
    }

    /// <summary>Checks untrusted bytes. Like all readers of streams, it throws if they end too early.</summary>
    internal readonly bool IsValid()
    {
        StreamProducers rest = this;
        for (ReadOnlySpan<byte> previous = default; rest.MoveNext(); previous = rest.Name)
        {
            if (previous.SequenceCompareTo(rest.Name) >= 0 || rest.Records.Count() == 0)
                return false;
        }
        return Header.IsValid;
    }
}
