using Torc.Base;
using Torc.Core.Maps;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands.Documents;

/// <summary>Compares a dictionary that is stored as a tree of pages with one that is a single record.</summary>
public sealed class PagedSuggestionTests
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 3)]
    public void A_paged_dictionary_answers_like_one_in_memory(ulong seed, int nodes)
    {
        var random = new SeededRandom(seed);
        LoopCluster paged = PagedCluster.Of(nodes), model = new(1);
        for (int step = 1; step <= 1_500; step++)
        {
            string[] command = RandomCommand(random);
            paged.Ask(step % nodes, command).ShouldBe(model.Ask(0, command), $"seed {seed}, step {step}");
            if (step % 400 != 0)
                continue;
            paged.Elapse(1_000);
            paged.Crash(0, random);
            paged.MakeCold(0, random, missChance: 0.5);
        }

        paged.RowOf(0, "k")!.IsPaged.ShouldBeTrue();
        paged.Ask(0, "RENAME", "k", "moved").ShouldBe("+OK");
        paged.Ask(0, "DUMP", "moved").ShouldBe(model.Ask(0, "DUMP", "k"));
    }

    [Fact]
    public void A_dictionary_is_not_paged_while_an_older_node_could_receive_it()
    {
        LoopCluster cluster = PagedCluster.Of(1, levelMax: ClusterLevel.PagedSuggestions - 1);
        for (int entry = 0; entry < 300; entry++)
            cluster.Ask(0, "FT.SUGADD", "k", $"entry number {entry}", "1");
        cluster.Elapse(1_000);

        cluster.RowOf(0, "k")!.IsPaged.ShouldBeFalse();
    }

    private static string[] RandomCommand(SeededRandom random)
    {
        string word = string.Concat(Enumerable.Range(0, 1 + random.Below(6)).Select(_ => "abcD"[random.Below(4)]));
        return random.Below(8) switch
        {
            0 => ["FT.SUGDEL", "k", word],
            1 => ["FT.SUGLEN", "k"],
            2 => ["FT.SUGGET", "k", word, "WITHSCORES", "WITHPAYLOADS"],
            3 => ["FT.SUGGET", "k", word, "FUZZY", "MAX", "20"],
            4 => ["FT.SUGADD", "k", word, "2", "INCR"],
            _ => ["FT.SUGADD", "k", word, $"{1 + random.Below(9)}", "PAYLOAD", new string('p', random.Below(40))],
        };
    }
}
