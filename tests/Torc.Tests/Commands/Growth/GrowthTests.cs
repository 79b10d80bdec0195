using System.Text;
using System.Text.RegularExpressions;
using Torc.Base;
using Torc.Commands;
using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands.Growth;

/// <summary>
/// Runs the cases of <c>bench/compare growth</c> on three nodes at two sizes, and compares counts instead of times. A
/// scan of memory that allocates nothing is invisible here, so only the benchmark finds it.
/// </summary>
public sealed partial class GrowthTests
{
    private const int Nodes = 3, SmallSize = 1_000, SizeFactor = 10, ExcessMax = 3, Calls = 5;

    /// <summary>Smaller counts are noise, such as one more level of a tree, or changed pages that need no cache.</summary>
    private static readonly (string Name, long Floor, Func<LoopCluster, long> Total)[] Counters =
    [
        ("log bytes", 1_000, static cluster => Sum(cluster, static each => each.Store.Statistics.AppendedBytesTotal)),
        ("bytes sent", 1_000, static cluster => cluster.BytesSent),
        ("pages", 40,
            static cluster => Sum(cluster, static each => each.Paging.Cache.Hits + each.Paging.Cache.Misses)),
        ("allocated bytes", 20_000, static _ => GC.GetAllocatedBytesForCurrentThread()),
    ];

    public enum Form
    {
        Pages,
        Chunks,
        Paged,
    }

    public static MatrixTheoryData<Form, string> Values => new(Enum.GetValues<Form>(), GrowthCases.Values);

    [Fact]
    public void Every_command_that_takes_a_key_has_a_case()
    {
        HashSet<string> covered = [.. GrowthCases.SkippedCommands];
        foreach ((string[] words, bool isMeasured) in
            GrowthCases.Values.SelectMany(GrowthCases.CasesOf).SelectMany(GrowthCases.StepsOf))
        {
            if (isMeasured)
                covered.UnionWith([words[0], string.Join('|', words.Take(2))]);
        }

        CommandFamilies.CreateTable().Public
            .SelectMany(static spec => (CommandSpec[])[spec, .. spec.Subcommands])
            .Where(static spec => !spec.Keys.IsNone).Select(static spec => spec.Name)
            .Except(covered, StringComparer.OrdinalIgnoreCase)
            .ShouldBeEmpty($"add a case to {GrowthCases.Path}");
    }

    [Fact]
    public void There_are_at_most_five_exceptions() => GrowthCases.Exceptions.Count().ShouldBeInRange(1, 5);

    [Theory]
    [MemberData(nameof(Values))]
    [Trait("Category", "Long")]
    public void A_command_costs_what_Redis_documents_when_its_value_is_ten_times_as_large(Form form, string value)
    {
        Subject small = new(form, value, SmallSize), large = new(form, value, SizeFactor * SmallSize);
        List<string> cliffs = [];

        foreach (string line in GrowthCases.CasesOf(value))
        {
            if (FindCliff(line, small, large) is { } cliff)
                cliffs.Add($"{line}: {cliff}");
        }

        string.Join('\n', cliffs).ShouldBeEmpty();
    }

    private static string? FindCliff(string line, Subject small, Subject large)
    {
        (long[] before, long[] after) = (small.Count(line), large.Count(line));
        if ((small.Error ?? large.Error) is { } error)
            return error;
        int factor = ExcessMax * (GrowthCases.IsLinear(line) ? SizeFactor : 1);
        return Counters.Index()
            .Where(each => after[each.Index] > factor * Math.Max(before[each.Index], each.Item.Floor))
            .Select(each => $"{each.Item.Name} grew from {before[each.Index]} to {after[each.Index]}").FirstOrDefault();
    }

    private static long Sum(LoopCluster cluster, Func<Shard, long> count) =>
        Enumerable.Range(0, Nodes).Sum(node => count(cluster.ShardOf(node)));

    [GeneratedRegex(@"(?:^|\r\n)(-[A-Z]{3,} [^\r]*)")]
    private static partial Regex ErrorReply { get; }

    /// <summary>One value, in a cluster of its own.</summary>
    private sealed class Subject
    {
        private readonly IndexedCluster _administered;
        private readonly LoopCluster _cluster;
        private readonly Dictionary<string, string> _names;
        private readonly SeededRandom _random = new(1);
        private readonly int _size;
        private readonly string? _buildError;
        private int _calls;

        public Subject(Form form, string value, int size)
        {
            _size = size;
            _names = GrowthCases.NamesOf(value, size);
            _administered = new IndexedCluster(
                Nodes, partitions: 8, shards: 1, options: OptionsOf(form),
                storage: new StorageOptions { SegmentBytes = 8 << 20, LargeRows = new LargeCollections() });
            _cluster = _administered.Loop;
            foreach (string[] command in GrowthCases.Build(value, size))
                Ask(command);
            _buildError = Error;
            _cluster.Elapse(2_000);
        }

        /// <summary>The first error in the last case.</summary>
        public string? Error { get; private set; }

        /// <summary>Returns the median of each counter, which leaves out an occasional checkpoint.</summary>
        public long[] Count(string line)
        {
            Error = _buildError;
            long[][] calls = [.. Enumerable.Range(1, Calls).Select(count => Call(line, count))];
            _cluster.Elapse(100);
            return [.. Counters.Select((_, index) => calls.Select(call => call[index]).Order().ElementAt(Calls / 2))];
        }

        /// <summary>A paged value of the larger size does not fit into the memory of one command.</summary>
        private static NodeOptions OptionsOf(Form form) => new()
        {
            ChunkedRowBytesMin = form == Form.Pages ? 2 << 20 : 16 << 10,
            ChunkBytes = 4 << 10,
            Paging = form != Form.Paged ? new PagingOptions() : new PagingOptions
            {
                RowBytesMin = 16 << 10,
                UnpagedBytesMax = 32 << 10,
                Shape = new(LeafBytesMax: 2 << 10, ChildrenMax: 16),
                MemoryBytesMax = 1 << 20,
                CommandBytesMin = 256 << 10,
            },
        };

        private long[] Call(string line, int count)
        {
            _names.WithNumber("r", 1 + _random.Below(_size)).WithNumber("c", count).WithNumber("u", _size + ++_calls);
            if (line.Contains("<dump>", StringComparison.Ordinal))
                _names["dump"] = Ask(["DUMP", _names["k"]]).Split("\r\n", 2)[1] is [.. var dump, _, _] ? dump : "";
            long[] counts = new long[Counters.Length];
            foreach ((string[] words, bool isMeasured) in GrowthCases.StepsOf(line))
            {
                string[] command = GrowthCases.Expand(words, _names);
                long[] before = Totals();
                Ask(command);
                foreach ((int index, long total) in isMeasured ? Totals().Index() : [])
                    counts[index] += total - before[index];
            }
            return counts;
        }

        private long[] Totals() => Array.ConvertAll(Counters, counter => counter.Total(_cluster));

        private string Ask(string[] command)
        {
            LoopNode node = _cluster[0];
            List<byte> reply = [.. node.CallForBytes(Array.ConvertAll(command, Encoding.Latin1.GetBytes))];
            for (int waitedMs = 0; !node.IsIdle; waitedMs += 20)
            {
                waitedMs.ShouldBeLessThan(60_000, command[0]);
                _administered.SubmitClusterRequests(0);
                _cluster.Elapse(20);
                reply.AddRange(node.TakeOutputBytes());
            }
            string text = Encoding.Latin1.GetString([.. reply]);
            if (ErrorReply.Match(text) is { Success: true } error)
                Error ??= $"{command[0]}: {error.Groups[1].Value}";
            return text;
        }
    }
}
