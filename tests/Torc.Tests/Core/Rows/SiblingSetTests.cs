using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Siblings;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows;

/// <summary>
/// Replicas write, delete and exchange a key with siblings (concurrent values) in random order. The result is compared
/// with a model in which each write removes exactly the values that its writer had read.
/// </summary>
public sealed class SiblingSetTests
{
    private const int ReplicaCount = 4;

    [Fact]
    public void Replicas_converge_to_the_values_that_no_write_has_replaced()
    {
        for (ulong seed = 0; seed < 300; seed++)
            Run(seed, forgetsTooEarly: false);
    }

    [Fact]
    public void The_model_catches_the_defect_of_raising_the_base_above_the_watermark() =>
        Should.Throw<ShouldAssertException>(static () =>
        {
            for (ulong seed = 0; seed < 300; seed++)
                Run(seed, forgetsTooEarly: true);
        });

    private static void Run(ulong seed, bool forgetsTooEarly)
    {
        var random = new SeededRandom(seed);
        Row[] replicas = [.. Enumerable.Repeat(new Row(Version.None, []), ReplicaCount)];
        List<Row> written = [], read = [replicas[0]];
        var surviving = new SortedSet<ulong>();
        ulong watermark = 0;
        for (ulong stamp = 1; stamp < 60; stamp++)
        {
            int at = random.Below(ReplicaCount);
            var version = new Version(stamp, ((ulong)(at + 1) << 48) | (stamp / 10 << 16)); // all nodes keep restarting
            if (random.Chance(0.1))
            {
                Array.Fill(replicas, replicas.Aggregate(static (one, other) => one.Merge(other)));
                watermark = stamp - 1;
            }
            if (random.Chance(0.4))
            {
                read.Add(replicas[at] = replicas[at].Merge(replicas[random.Below(ReplicaCount)]));
                continue;
            }
            Row seen = read[random.Below(read.Count)];
            bool deletes = random.Chance(0.05);
            written.Add(deletes
                ? new Row(version, RowView.Tombstone(version).Encoded.ToArray())
                : replicas[at].Put(version, seen, forgetsTooEarly ? stamp - 1 : watermark));
            replicas[at] = replicas[at].Merge(written[^1]);
            surviving.ExceptWith(deletes ? [.. surviving] : seen.Stamps);
            surviving.UnionWith(deletes ? [] : [stamp]);
        }

        Row all = replicas.Aggregate(static (one, other) => one.Merge(other));
        Row shuffled = written.OrderBy(_ => random.Next()).Aggregate(static (one, other) => one.Merge(other));
        all.Stamps.ShouldBe([.. surviving], $"seed {seed}");
        shuffled.Bytes.ShouldBe(all.Bytes, $"seed {seed}");
        all.View().Value.ToArray().ShouldBe(surviving.Count == 0 ? [] : [(byte)surviving.Max], $"seed {seed}");
    }

    private sealed record Row(Version Version, byte[] Bytes)
    {
        public ulong[] Stamps => [.. Siblings.Values.Select(static value => (ulong)value.Value[0])];

        private SiblingSet Siblings => SiblingSet.Of(View(), View().IsLive(0));

        public RowView View()
        {
            RowView.TryDecode(Version, Bytes, out RowView row).ShouldBeTrue();
            return row;
        }

        public Row Put(Version version, Row seen, ulong completeUpTo)
        {
            using ByteWriter encodedContext = new(), row = new();
            seen.Siblings.WriteContext(encodedContext);
            var from = new ByteReader(encodedContext.Written);
            var context = new CausalContext();
            context.Read(ref from);
            SiblingSet siblings = Siblings;
            siblings.Replace(context);
            siblings.ForgetReplaced(completeUpTo);
            siblings.WriteWith(row, new Sibling(version, [(byte)version.Stamp]));
            return new Row(version, row.Written.ToArray());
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
    }
}
