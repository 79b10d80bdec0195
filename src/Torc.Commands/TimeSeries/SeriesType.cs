using Torc.Commands.Dumps;
using Torc.Commands.TimeSeries.Dumps;
using Torc.Commands.TimeSeries.Samples;
using Torc.Commands.Types;
using Torc.Core.Cells;

namespace Torc.Commands.TimeSeries;

/// <summary>A time series. It is dumped in the encoding of RedisTimeSeries.</summary>
internal sealed class SeriesType() : ModuleType(RowKind.Series, "TSDB-TYPE")
{
    /// <summary>Released versions of Torc dump a series in its stored form under this ID.</summary>
    private static readonly ulong StoredFormId = IdOf("torc-tser", 1);

    public override bool IsValid(ReadOnlyMemory<byte> value) => SeriesRow.IsRight(value);

    public override bool CanLoad(ulong dumpId) => dumpId == StoredFormId || base.CanLoad(dumpId);

    public override string? UnsupportedFeature(ref DumpReader items, ulong dumpId) =>
        dumpId == StoredFormId ? null : SeriesDumpReader.UnsupportedFeature(ref items, VersionOf(dumpId));

    /// <summary>Leaves out roll-up links, as DUMP does in Redis, and samples that are beyond the retention.</summary>
    public override ReadOnlySpan<byte> Comparable(ReadOnlySpan<byte> value)
    {
        using var row = new SeriesRow(new ElementReader(Kind, value, 0));
        using var builder = new SeriesBuilder();
        using var packed = new ByteWriter();
        long floor = row.Floor;
        for (var samples = new SampleScan(value); samples.MoveNext();)
        {
            if (samples.Current.Time >= floor)
                builder.TryAppend(samples.Current);
        }
        builder.Finish(row.Head with { Links = [] }, packed);
        return packed.Written.ToArray();
    }

    protected override bool KnowsVersion(int version) => version <= SeriesEncoding.Newest;

    protected override int DumpVersionOf(ReadOnlySpan<byte> value) =>
        SeriesDumpWriter.VersionFor(SeriesRow.HeadOf(new ElementReader(Kind, value, 0)).Settings);

    protected override void DumpItems(ByteWriter to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        SeriesDumpWriter.Write(to, key, value);

    protected override bool TryLoadItems(ref DumpReader dump, ulong dumpId, ByteWriter value)
    {
        if (dumpId != StoredFormId)
            return SeriesDumpReader.TryRead(ref dump, VersionOf(dumpId), value);
        byte[] packed = dump.ReadTextItem();
        value.Write(packed);
        return SeriesRow.IsRight(packed);
    }
}
