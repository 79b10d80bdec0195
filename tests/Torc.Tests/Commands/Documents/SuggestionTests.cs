using Torc.Base;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Documents;

/// <summary>
/// Compares an autocomplete dictionary (FT.SUGADD) with a plain set of words, while the dictionary grows from a single
/// packed value into a paged one.
/// </summary>
public sealed class SuggestionTests
{
    private const string Payload = "what makes a few hundred entries a long row: ";

    [Fact]
    public void Suggestions_match_a_brute_force_search()
    {
        var random = new SeededRandom(1);
        var cluster = new LoopCluster(3, storage: new StorageOptions { SegmentBytes = 1 << 20, Mode = StorageMode.Memory, LargeRows = new LargeCollections() });
        var model = new HashSet<string>();
        for (int step = 0; step < 600; step++)
        {
            LoopNode node = cluster[random.Below(3)];
            string word = RandomWord(1 + random.Below(6));
            model.Add(word);
            node.CallAndWait("FT.SUGADD", "k", word, "1", "PAYLOAD", Payload + word).ShouldBe($":{model.Count}", $"step {step}");
            word = RandomWord(1 + random.Below(4));
            if (random.Chance(0.2))
                node.CallAndWait("FT.SUGDEL", "k", word).ShouldBe(model.Remove(word) ? ":1" : ":0");
            if (step % 15 == 0)
                Compare(node, "k", RandomWord(random.Below(5)));
        }
        cluster[0].Node.Shards.Sum(static shard => shard.Store.Statistics.LargeRows).ShouldBe(1);
        cluster[1].CallPipelined("MULTI", "FT.SUGADD k new 1", "FT.SUGDEL k new", "EXEC").ShouldEndWith($"*2 :{model.Count + 1} :1");
        cluster[2].CopyByDump("k", "restored");
        foreach (string prefix in (string[])["ab", "s", "ss", "ß", "sß", "ass"])
            Compare(cluster[0], "restored", prefix);

        string RandomWord(int length) => string.Concat(
            Enumerable.Range(0, length).Select(_ => random.Pick("a", "b", "B", "é", "É", "è", "s", "ß")));

        void Compare(LoopNode node, string key, string prefix)
        {
            for (int edits = 0; edits <= 1; edits++)
            {
                string[] expected =
                    [.. model.Where(word => Prefixes(word).Any(start => Distance(start, Fold(prefix)) <= edits))];
                string[] command = ["FT.SUGGET", key, prefix, "MAX", "10000", edits == 0 ? "WITHPAYLOADS" : "FUZZY"];
                IEnumerable<string> found = node.Ask(command).Items.Select(static item => item.Text).Order(StringComparer.Ordinal);
                found.ShouldBe(
                    expected.Concat(edits == 0 ? expected.Select(static word => Payload + word) : [])
                    .Order(StringComparer.Ordinal),
                    string.Join(' ', command));
            }
        }
    }

    private static string Fold(string word) => word.ToLowerInvariant().Replace("ß", "ss");

    private static IEnumerable<string> Prefixes(string word) =>
        Enumerable.Range(0, Fold(word).Length + 1).Select(length => Fold(word)[..length]);

    /// <summary>Returns the Levenshtein distance.</summary>
    private static int Distance(string one, string other)
    {
        int[] row = [.. Enumerable.Range(0, other.Length + 1)];
        foreach (char letter in one)
        {
            int[] next = new int[row.Length];
            next[0] = row[0] + 1;
            for (int i = 1; i < row.Length; i++)
                next[i] = Math.Min(Math.Min(row[i], next[i - 1]) + 1, row[i - 1] + (letter == other[i - 1] ? 0 : 1));
            row = next;
        }
        return row[^1];
    }
}
