namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>The steps of deleting commit records, in order. The numbers are part of the wire format.</summary>
internal enum SurveyStep : byte
{
    /// <summary>Asks the coordinators which series they will never use again.</summary>
    Ended = 1,

    /// <summary>Makes all nodes refuse the batches of ended series, and asks which have no locks left.</summary>
    Released = 2,

    /// <summary>Tells all nodes to delete the records. It gets no reply.</summary>
    Finished = 3,
}

/// <summary>
/// A question about series of commit records, and its reply. It passes through the receiver's shards in order. Each
/// shard removes the series that it cannot confirm, and the last shard replies with the rest.
/// <code>
/// step u8 | asking node u16 | asking shard u16 | number u32 | map epoch u64 | count u16 | each: actor u64, shard u16
/// </code>
/// </summary>
/// <param name="Step">The question.</param>
/// <param name="Node">The node that asks.</param>
/// <param name="Shard">The shard that gets the reply.</param>
/// <param name="Number">Matches a reply with its question.</param>
/// <param name="Epoch">The epoch of the map that lists the nodes which have to answer.</param>
/// <param name="Series">The series that every shard so far has confirmed.</param>
internal sealed record SeriesSurvey(
    SurveyStep Step, ushort Node, ushort Shard, uint Number, ulong Epoch, RecordSeries[] Series)
{
    public const int SeriesMax = 1_024;

    /// <summary>Returns null if the bytes are malformed.</summary>
    public static SeriesSurvey? Read(ReadOnlySpan<byte> body)
    {
        var from = new ByteReader(body);
        var header = new SeriesSurvey(
            (SurveyStep)from.ReadByte(), from.ReadUInt16(), from.ReadUInt16(), from.ReadUInt32(), from.ReadUInt64(),
            Series: []);
        int count = from.ReadUInt16();
        if (count > SeriesMax || !Enum.IsDefined(header.Step))
            return null;
        var series = new RecordSeries[count];
        for (int index = 0; index < count; index++)
            series[index] = new RecordSeries(from.ReadUInt64(), from.ReadUInt16());
        return from.IsFullyRead ? header with { Series = series } : null;
    }

    public void Write(ByteWriter to)
    {
        to.WriteByte((byte)Step);
        to.WriteUInt16(Node);
        to.WriteUInt16(Shard);
        to.WriteUInt32(Number);
        to.WriteUInt64(Epoch);
        to.WriteUInt16((ushort)Series.Length);
        foreach (RecordSeries series in Series)
        {
            to.WriteUInt64(series.Actor);
            to.WriteUInt16(series.Shard);
        }
    }
}
