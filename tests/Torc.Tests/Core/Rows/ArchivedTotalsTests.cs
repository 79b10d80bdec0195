using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Core.Clocks;
using Torc.Core.Rows;
using Torc.Core.Rows.Counters;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows;

/// <summary>
/// A model of a counter whose coordinators increment it, overwrite it, restart and lose their rows, while writes arrive
/// late, twice or never. A second counter gets the same writes and archives nothing, and both must end with one value.
/// </summary>
public sealed class ArchivedTotalsTests
{
    private const int NodeCount = 3, Seeds = 400;

    [Fact]
    [Trait("Category", "Long")]
    public void Archiving_never_changes_the_value() =>
        Enumerable.Range(0, Seeds).Where(static seed => !EndsCorrectly(seed, awaitsWatermark: true)).ShouldBeEmpty();

    [Fact]
    public void The_model_catches_the_defect_of_archiving_above_the_watermark() =>
        Enumerable.Range(0, Seeds).ShouldContain(static seed => !EndsCorrectly(seed, awaitsWatermark: false));

    [Fact]
    public void A_node_that_increments_once_in_each_run_keeps_three_totals()
    {
        Row row = Row.Absent;
        for (ulong run = 1; run <= 100; run++)
            row = row.Merge(row.Increment(new Version(10 * run, Actor.Of(1, run << 16).Value), (10 * run) - 1));

        row.Value.ShouldBe(100);
        row.TotalCount.ShouldBe(3);
    }

    private static bool EndsCorrectly(int seed, bool awaitsWatermark)
    {
        var random = new SeededRandom((ulong)seed);
        var start = new Pair(Row.Set(new Version(1, 1)), Row.Set(new Version(1, 1)));
        Pair[] replicas = [.. Enumerable.Repeat(start, NodeCount)];
        var runs = new ulong[NodeCount];
        List<Pair> sent = [start];
        Pair held = start; // what all replicas had at the last watermark
        ulong watermark = 0;
        for (ulong stamp = 10; stamp < 1_500; stamp += 10)
        {
            int at = random.Below(NodeCount);
            var version = new Version(stamp, Actor.Of((ushort)at, (runs[at] + 1) << 16).Value);
            switch (random.Below(40))
            {
                case < 18:
                    sent.Add(new Pair(
                        replicas[at].Archiving.Increment(version, awaitsWatermark ? watermark : stamp - 1),
                        replicas[at].Plain.Increment(version, watermark: 0)));
                    replicas[at] = replicas[at].Merge(sent[^1]);
                    break;
                case < 30:
                    replicas[at] = replicas[at].Merge(sent[random.Below(sent.Count)]);
                    break;
                case < 37: // a restart, which may lose everything since the last watermark
                    runs[at]++;
                    replicas[at] = random.Chance(0.5) ? held : replicas[at];
                    break;
                case < 39:
                    Array.Fill(replicas, held = sent.Aggregate(static (one, other) => one.Merge(other)));
                    watermark = stamp;
                    break;
                case 39 when random.Chance(0.3):
                    sent.Add(new Pair(Row.Set(version), Row.Set(version)));
                    replicas[at] = replicas[at].Merge(sent[^1]);
                    break;
            }
        }
        Pair inOrder = sent.Aggregate(static (one, other) => one.Merge(other));
        Pair shuffled = sent.OrderBy(_ => random.Next()).Aggregate(static (one, other) => one.Merge(other));
        return inOrder.Archiving.Value == inOrder.Plain.Value
            && shuffled.Archiving.Bytes.SequenceEqual(inOrder.Archiving.Bytes);
    }

    private sealed record Pair(Row Archiving, Row Plain)
    {
        public Pair Merge(Pair other) => new(Archiving.Merge(other.Archiving), Plain.Merge(other.Plain));
    }

    private sealed record Row(Version Version, byte[] Bytes)
    {
        public static Row Absent { get; } = new(Version.None, []);

        public long Value => long.Parse(Encoding.ASCII.GetString(View().Value), CultureInfo.InvariantCulture);

        public int TotalCount
        {
            get
            {
                int count = 0;
                foreach (RowCell cell in View().Cells)
                    count += cell.Kind == RowKind.Counter ? 1 : 0;
                return count;
            }
        }

        public static Row Set(Version version)
        {
            using var row = new ByteWriter();
            return new Row(RowWriter.String(row, version, "1000"u8, expiryMs: 0), row.Written.ToArray());
        }

        public Row Increment(Version version, ulong watermark)
        {
            using var delta = new ByteWriter();
            Totals.Add(delta, version, View(), View().IsLive(0), baseStampMin: 1, "1"u8, watermark);
            return new Row(version, delta.Written.ToArray());
        }

        public Row Merge(Row other)
        {
            using var merged = new ByteWriter();
            return RowMerge.Merge(View(), other.View(), merged, out Version max) switch
            {
                MergeOutcome.KeptLeft => this,
                MergeOutcome.TookRight => other,
                _ => new Row(max, merged.Written.ToArray()),
            };
        }

        private RowView View()
        {
            RowView.TryDecode(Version, Bytes, out RowView row).ShouldBeTrue();
            return row;
        }
    }
}
