using System.Buffers.Binary;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Dumps;

/// <summary>
/// Dumps and loads streams in Redis's RDB format. Braces stand for a count followed by that many repetitions. A raw ID
/// takes 16 bytes, and [7.0] marks a field that was added in that Redis version.
/// <code>
///  stream       { raw first ID | listpack } | length | last ID
///               | [7.0] first ID, max deleted ID, entries added | { group } | [8.6] idempotency
///  group        name | last ID | [7.0] entries read | { raw pending ID | delivery ms u64 | delivery count }
///               | { consumer } | [8.8] { raw ID of an entry released by XNACK }
///  consumer     name | seen ms u64 | [7.2] active ms u64 | { raw pending ID }
///  idempotency  duration | IDs per producer | { producer name | { idempotency ID | entry ID } }
///               | IDs added | duplicates
///  listpack     entry count | deleted count | { shared field name } | 0 | the entries
///  entry        flags | ms and sequence relative to the first ID | { name | value } | item count
/// </code>
/// An entry that uses the shared field names stores only its values.
/// </summary>
internal static class StreamDump
{
    private const int IdBytes = 16;
    private const int RemovedFlag = 1, SharedNamesFlag = 2;

    /// <summary>Writes a stream in the oldest type, from Redis 7.0 on, that can hold it. Returns that type.</summary>
    public static DumpType Write(ByteWriter to, ReadOnlySpan<byte> packed, long wallMs)
    {
        var stream = new StreamView(packed);
        DumpType type = TypeOf(stream, wallMs);
        to.WriteByte((byte)type);
        List<int> blocks = stream.BlockCounts();
        DumpWriter.Number(to, (ulong)blocks.Count);
        WriteBlocks(to, blocks, stream.Entries(StreamId.Zero, StreamId.Max));
        WriteEnd(to, stream, type, wallMs);
        return type;
    }

    /// <summary>Writes a listpack for each block, given the number of entries in each.</summary>
    public static void WriteBlocks(ByteWriter to, List<int> counts, StreamEntries entries)
    {
        using var list = new ListPackWriter();
        foreach (int count in counts)
            WriteEntries(to, list, ref entries, count);
    }

    /// <summary>Writes everything after the listpacks.</summary>
    public static void WriteEnd(ByteWriter to, in StreamView stream, DumpType type, long wallMs)
    {
        DumpWriter.Number(to, (ulong)stream.Count);
        WriteId(to, stream.LastId);
        WriteId(to, stream.FirstId);
        WriteId(to, stream.MaxDeletedId);
        DumpWriter.Number(to, (ulong)stream.EntriesAdded);
        StreamGroups groups = stream.GroupList;
        DumpWriter.Number(to, (ulong)groups.Count);
        while (groups.MoveNext())
        {
            using StreamGroup group = groups.Open();
            DumpWriter.Text(to, groups.Name);
            WriteGroup(to, group, type);
        }
        if (type >= DumpType.StreamWithProducers)
            WriteProducers(to, stream.Producers(wallMs));
    }

    public static bool TryRead(ref DumpReader dump, DumpType type, ByteWriter value)
    {
        using var stream = new StreamBuilder();
        using var entries = new ByteWriter();
        if (!TryReadBlocks(ref dump, stream, entries))
            return false;
        var totals = new EntryTotals(stream.Count, new StreamView(entries.Written).FirstId, stream.LastId);
        return TryReadEnd(ref dump, type, totals, stream, value);
    }

    /// <summary>Reads a number of listpacks and nothing else, and packs them as a stream without groups.</summary>
    public static bool TryReadBatch(ref DumpReader dump, ByteWriter value)
    {
        using var stream = new StreamBuilder();
        return TryReadBlocks(ref dump, stream, value) && dump.IsComplete;
    }

    /// <summary>Reads everything after the listpacks, and packs it as a stream without entries.</summary>
    public static bool TryReadEnd(ref DumpReader dump, DumpType type, EntryTotals entries, ByteWriter value)
    {
        using var stream = new StreamBuilder();
        return TryReadEnd(ref dump, type, entries, stream, value);
    }

    private static bool TryReadBlocks(ref DumpReader dump, StreamBuilder stream, ByteWriter value)
    {
        for (int left = dump.Count(); left > 0; left--)
        {
            if (dump.Text() is not { Length: IdBytes } first || !TryReadEntries(dump.Text(), IdOf(first), stream))
                return false;
        }
        stream.Pack(value, stream.LastId, StreamId.Zero, stream.Count);
        return true;
    }

    private static bool TryReadEnd(
        ref DumpReader dump, DumpType type, EntryTotals entries, StreamBuilder stream, ByteWriter value)
    {
        bool isValid = true;
        ulong count = dump.Number();
        StreamId lastId = ReadId(ref dump), removedId = StreamId.Zero;
        ulong added = count;
        if (type != DumpType.OldStream)
        {
            ReadId(ref dump); // skip the first entry's ID, which is already known
            removedId = ReadId(ref dump);
            added = dump.Number();
        }
        bool hasReleased = false;
        for (int left = dump.Count(); left > 0 && isValid && !dump.Failed; left--)
        {
            byte[] name = dump.Text();
            StreamGroup group = ReadGroup(ref dump, type, entries, lastId);
            hasReleased |= group.ReleasedCount > 0;
            isValid = stream.TryAddGroup(name, group);
        }
        using var producers = new ByteWriter();
        IdempotencyHeader header =
            type >= DumpType.StreamWithProducers ? ReadProducers(ref dump, producers) : IdempotencyHeader.Default;
        isValid &= count == (ulong)entries.Count && entries.LastId <= lastId && added <= long.MaxValue;
        if (!isValid || !dump.IsComplete || !header.IsValid)
            return false;
        stream.Pack(value, lastId, removedId, (long)added);
        if (hasReleased || producers.Length > 0 || header != IdempotencyHeader.Default)
            header.Write(value);
        value.Write(producers.Written);
        return true;
    }

    /// <summary>
    /// Chooses the oldest RDB type that can hold the stream. The idempotency counters are only statistics, so they
    /// alone do not require a newer type.
    /// </summary>
    public static DumpType TypeOf(in StreamView stream, long wallMs)
    {
        if (stream.HasReleasedEntries())
            return DumpType.StreamWithReleased;
        StreamProducers producers = stream.Producers(wallMs);
        bool isPlain = producers.Header.HasDefaultSettings && !producers.MoveNext();
        return isPlain ? DumpType.Stream : DumpType.StreamWithProducers;
    }

    private static void WriteProducers(ByteWriter to, StreamProducers producers)
    {
        DumpWriter.Number(to, (ulong)producers.Header.DurationSeconds);
        DumpWriter.Number(to, (ulong)producers.Header.IdsMax);
        DumpWriter.Number(to, (ulong)producers.Count().Producers);
        while (producers.MoveNext())
        {
            DumpWriter.Text(to, producers.Name);
            DumpWriter.Number(to, (ulong)producers.Records.Count());
            for (ProducerRecords records = producers.Records; records.MoveNext();)
            {
                DumpWriter.Text(to, records.IdempotencyId);
                WriteId(to, records.EntryId);
            }
        }
        DumpWriter.Number(to, (ulong)producers.Header.Added);
        DumpWriter.Number(to, (ulong)producers.Header.Duplicates);
    }

    private static IdempotencyHeader ReadProducers(ref DumpReader dump, ByteWriter producers)
    {
        long durationSeconds = (long)dump.Number();
        long idsMax = (long)dump.Number();
        using var records = new ByteWriter();
        byte[] previous = [];
        for (int left = dump.Count(); left > 0 && !dump.Failed; left--)
        {
            byte[] name = dump.Text();
            if (name.AsSpan().SequenceCompareTo(previous) <= 0)
                dump.Fail();
            previous = name;
            records.Clear();
            for (int ids = dump.Count(); ids > 0 && !dump.Failed; ids--)
                ProducerRecords.Write(records, dump.Text(), ReadId(ref dump));
            if (records.Length > 0)
                StreamProducers.WriteProducer(producers, name, records.Written);
        }
        return new IdempotencyHeader(durationSeconds, idsMax, (long)dump.Number(), (long)dump.Number());
    }

    private static void WriteEntries(ByteWriter to, ListPackWriter list, ref StreamEntries entries, int count)
    {
        list.Begin();
        StreamId first = StreamId.Zero;
        for (int index = 0; index < count && entries.MoveNext(); index++)
        {
            StreamFields fields = entries.Fields;
            int names = fields.Remaining;
            if (index == 0)
            {
                first = entries.Id;
                list.Number(count);
                list.Number(0); // deleted entries
                list.Number(0); // no shared names: each entry has its own
                list.Number(0); // end of the listpack's header entry
            }
            list.Number(0); // flags
            list.Number(unchecked((long)(entries.Id.Ms - first.Ms)));
            list.Number(unchecked((long)(entries.Id.Sequence - first.Sequence)));
            list.Number(names);
            while (fields.MoveNext())
            {
                list.Text(fields.Name);
                list.Text(fields.Value);
            }
            list.Number(names * 2 + 4); // item count: names and values, plus the four numbers before them
        }
        to.WriteByte(IdBytes);
        WriteRawId(to, first);
        DumpWriter.Text(to, list.End());
    }

    private static bool TryReadEntries(byte[] packed, StreamId first, StreamBuilder stream)
    {
        var items = new List<byte[]>();
        if (!PackedItems.TryReadListPack(packed, items))
            return false;
        int at = 0;
        long entries = Next(items, ref at), removed = Next(items, ref at), shared = Next(items, ref at);
        int names = at;
        if (entries < 0 || removed < 0 || shared < 0 || shared >= items.Count - at)
            return false;
        at += (int)shared + 1;
        var fields = new NewStreamFields();
        while (at < items.Count)
        {
            long flags = Next(items, ref at);
            var id = new StreamId(unchecked(first.Ms + (ulong)Next(items, ref at)), unchecked(first.Sequence + (ulong)Next(items, ref at)));
            bool hasShared = (flags & SharedNamesFlag) != 0;
            long count = hasShared ? shared : Next(items, ref at);
            if (count < 0 || count > items.Count || count * (hasShared ? 1 : 2) >= items.Count - at)
                return false;
            fields.Begin((int)count);
            for (int index = 0; index < count; index++)
            {
                byte[] name = hasShared ? items[names + index] : items[at++];
                fields.Add(name, items[at++]);
            }
            at++; // skip the entry's item count
            if ((flags & RemovedFlag) == 0 && !stream.TryAdd(id, fields))
                return false;
        }
        stream.EndBlock((int)Math.Min(removed, items.Count));
        return true;
    }

    /// <summary>Reads the next item as an integer. Returns -1 if it is missing or not an integer.</summary>
    private static long Next(List<byte[]> items, ref int at) => at < items.Count && ArgumentText.TryInteger(items[at++], out long number) ? number : -1;

    private static void WriteGroup(ByteWriter to, StreamGroup group, DumpType type)
    {
        WriteId(to, group.LastId);
        DumpWriter.Number(to, unchecked((ulong)group.EntriesRead));
        DumpWriter.Number(to, (ulong)group.PendingCount);
        foreach (PendingEntry pending in group.PendingFrom(StreamId.Zero))
        {
            WriteRawId(to, pending.Id);
            to.WriteInt64(pending.DeliveredMs);
            DumpWriter.Number(to, (ulong)pending.Deliveries);
        }
        DumpWriter.Number(to, (ulong)group.Consumers.Length);
        for (int consumer = 0; consumer < group.Consumers.Length; consumer++)
        {
            DumpWriter.Text(to, group.NameOf(consumer));
            to.WriteInt64(group.Consumers[consumer].SeenMs);
            if (type >= DumpType.StreamWithActivity)
                to.WriteInt64(group.Consumers[consumer].ActiveMs);
            DumpWriter.Number(to, (ulong)group.Consumers[consumer].Pending);
            foreach (PendingEntry pending in group.PendingFrom(StreamId.Zero, consumer))
                WriteRawId(to, pending.Id);
        }
        if (type < DumpType.StreamWithReleased)
            return;
        DumpWriter.Number(to, (ulong)group.ReleasedCount);
        foreach (PendingEntry pending in group.ReleasedEntries())
            WriteRawId(to, pending.Id);
    }

    private static StreamGroup ReadGroup(ref DumpReader dump, DumpType type, EntryTotals entries, StreamId streamEnd)
    {
        StreamId lastId = ReadId(ref dump);
        long read = type == DumpType.OldStream ? entries.CountUpTo(lastId, streamEnd) : unchecked((long)dump.Number());
        var group = StreamGroup.Create(lastId, read);
        var deliveries = new Dictionary<StreamId, (long Ms, long Count)>();
        for (int left = dump.Count(); left > 0 && !dump.Failed; left--)
        {
            StreamId id = IdOf(dump.Take(IdBytes));
            deliveries[id] = ((long)dump.FixedNumber(), (long)dump.Number());
        }
        StreamId[] ids = [.. deliveries.Keys];
        group.ReserveSlots(ids);
        for (int left = dump.Count(); left > 0 && !dump.Failed; left--)
        {
            byte[] name = dump.Text();
            long seenMs = (long)dump.FixedNumber();
            long activeMs = type >= DumpType.StreamWithActivity ? (long)dump.FixedNumber() : seenMs;
            if (group.FindConsumer(name) >= 0)
                dump.Fail();
            int consumer = group.AddConsumer(name, seenMs);
            group.Consumers[consumer].ActiveMs = activeMs;
            for (int pending = dump.Count(); pending > 0 && !dump.Failed; pending--)
            {
                StreamId id = IdOf(dump.Take(IdBytes));
                if (deliveries.Remove(id, out (long Ms, long Count) delivery))
                    group.Assign(id, consumer, delivery.Ms, delivery.Count);
                else
                    dump.Fail();
            }
        }
        for (int left = type >= DumpType.StreamWithReleased ? dump.Count() : 0; left > 0 && !dump.Failed; left--)
        {
            StreamId id = IdOf(dump.Take(IdBytes));
            if (deliveries.Remove(id, out (long Ms, long Count) delivery))
                group.Release(id, delivery.Count);
            else
                dump.Fail();
        }
        if (deliveries.Count > 0)
            dump.Fail(); // A pending entry is neither owned nor released.
        return group;
    }

    private static void WriteId(ByteWriter to, StreamId id)
    {
        DumpWriter.Number(to, id.Ms);
        DumpWriter.Number(to, id.Sequence);
    }

    private static StreamId ReadId(ref DumpReader dump) => new(dump.Number(), dump.Number());

    private static void WriteRawId(ByteWriter to, StreamId id)
    {
        to.WriteUInt64(BinaryPrimitives.ReverseEndianness(id.Ms));
        to.WriteUInt64(BinaryPrimitives.ReverseEndianness(id.Sequence));
    }

    private static StreamId IdOf(ReadOnlySpan<byte> raw) =>
        raw.Length == IdBytes ? new StreamId(BinaryPrimitives.ReadUInt64BigEndian(raw), BinaryPrimitives.ReadUInt64BigEndian(raw[8..])) : StreamId.Zero;

    /// <summary>The number of a stream's entries, and the IDs of the first and the last.</summary>
    public readonly record struct EntryTotals(int Count, StreamId FirstId, StreamId LastId)
    {
        /// <summary>
        /// Derives a group's entries-read counter from its last ID, because dumps before Redis 7.0 omit it.
        /// </summary>
        public long CountUpTo(StreamId id, StreamId streamEnd) =>
            Count == 0 || id == streamEnd ? Count
            : id > FirstId ? StreamGroup.EntriesReadUnknown
            : id == FirstId ? 1 : 0;
    }
}
