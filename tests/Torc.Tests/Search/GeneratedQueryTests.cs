using System.Text;
using Torc.Protocols.Resp;
using Torc.Search.Indexing;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Tests.Search;

/// <summary>
/// Compares the search engine with a naive model on random queries. <c>TORC_NIGHTLY=1</c> uses a random seed and more
/// documents.
/// </summary>
public sealed class GeneratedQueryTests
{
    private static readonly bool IsNightly = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1";
    private static readonly ulong Seed = IsNightly ? (ulong)Random.Shared.NextInt64() : 1;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Random_queries_on_changing_documents_match_the_model(bool isJson)
    {
        int keys = IsNightly ? 2000 : 150, withMatches = 0;
        Items items = Filled(isJson, keys);
        for (int round = 0; round < 1000; round++)
        {
            for (int change = 0; change < 3; change++)
                items.Change($"k{items.Random.Below(keys)}");
            items.Index.NowMs++;
            items.Index.StepWork = 1 + items.Random.Below(2000);
            Condition query = items.Query();
            Item[] expected = [.. items.Live.Where(query.Matches).OrderBy(item => item.Written)];
            withMatches += expected.Length > 0 && expected.Length < items.Live.Count() ? 1 : 0;
            (int offset, int count, string context) = (items.Random.Below(8), items.Random.Below(30), $"seed {Seed}, round {round}: {query.Text}");
            if (round % 3 == 0)
            {
                items.Index.Keys(query.Text, "LIMIT", 0, keys).Order().SequenceEqual(expected.Select(item => item.Key).Order()).ShouldBeTrue(context);
                continue;
            }
            int sign = round % 3 == 1 ? 1 : -1;
            RespValue reply = items.Index.Search(query.Text, "SORTBY", "price", sign > 0 ? "ASC" : "DESC", "LIMIT", offset, count, "NOCONTENT");
            reply.IsError.ShouldBeFalse($"{context}: {reply}");
            reply.Items[0].Integer.ShouldBe(expected.Length, context);
            IEnumerable<Item> page = expected.OrderBy(item => item.Prices.Length == 0 ? double.MaxValue : sign * item.Prices[0]).Skip(offset).Take(count);
            reply.Items.Skip(1).Select(key => key.Text).ShouldBe(page.Select(item => item.Key), false, context);
        }
        withMatches.ShouldBeGreaterThan(700);
    }

    [Fact]
    public void A_query_during_writes_returns_each_unchanged_match_and_no_document_twice()
    {
        const int Keys = 1800;
        Items items = Filled(true, Keys);
        var states = new Dictionary<string, List<Item>>();
        int changes = 0;
        items.Index.StepWork = 400;
        items.Index.IsOnDisk = () => items.Random.Chance(0.02);
        items.Index.BetweenSteps = () =>
        {
            string key = $"k{items.Random.Below(Keys / 2) * 2}";
            states.TryAdd(key, []);
            states[key].AddRange(items.All.TryGetValue(key, out Item? before) ? [before] : []);
            items.Change(key);
            changes++;
        };
        for (int round = 0; round < (IsNightly ? 150 : 12); round++)
        {
            states.Clear();
            Condition query = round == 0 ? new("-gr*", item => !item.Title.Concat(item.Body).Contains("green")) : items.Query(2);
            string context = $"seed {Seed}, round {round}: {query.Text}";
            RespValue reply = items.Index.Search(query.Text, "RETURN", 1, "title", "LIMIT", 0, Keys);
            string[] found = [.. reply.Items.Where((_, index) => index % 2 == 1).Select(key => key.Text)];
            found.Distinct().Count().ShouldBe(found.Length, context);
            reply.Items[0].Integer.ShouldBe(found.Length, context);
            string[] unchanged = [.. items.Live.Where(item => !states.ContainsKey(item.Key) && query.Matches(item)).Select(item => item.Key).Order()];
            found.Where(key => !states.ContainsKey(key)).Order().SequenceEqual(unchanged).ShouldBeTrue(context);
            found.Where(states.ContainsKey)
                .All(key => states[key].Any(query.Matches)
                || (items.All.TryGetValue(key, out Item? last) && query.Matches(last)))
                .ShouldBeTrue(context);
        }
        changes.ShouldBeGreaterThan(1000);
    }

    [Fact]
    public void Replica_digests_differ_only_if_a_matching_document_has_another_version()
    {
        Items items = Filled(false, 200);
        SplitIndex index = items.Index;
        SearchQuery.TryParse(
            index.Definition, SplitIndex.Line("FT.SEARCH i '@price:[0 inf]' LIMIT 0 1"), index.Limits,
            out IndexQuery? request, out _).ShouldBeTrue();
        RunScope scope = index.Scope(partition => partition % 3 == 0);
        int[] Differing()
        {
            QueryRun fullRun = index.Finish(request.Start(index.Parts[0], scope with { WantsDigests = true })),
                digestRun = index.Finish(request.StartDigests(index.Parts[1], scope));
            return [.. Enumerable.Range(0, SplitIndex.Partitions).Where(partition => fullRun.DigestOf(partition) != digestRun.DigestOf(partition))];
        }
        Differing().ShouldBeEmpty();

        Item[] held = [.. items.Live.Where(item => scope.Partitions.Contains(SplitIndex.PartitionOf(item.Key)))];
        Item[] matches = [.. held.Where(item => item.Prices is [>= 0])];
        index.Parts[1].TryUpdateVersion(Encoding.UTF8.GetBytes(held.Except(matches).First().Key), new DocumentVersion(9999, 0), 0).ShouldBeTrue();
        Differing().ShouldBeEmpty();
        index.Parts[1].TryUpdateVersion(Encoding.UTF8.GetBytes(matches[0].Key), new DocumentVersion(9999, 0), 0).ShouldBeTrue();
        Differing().ShouldBe([SplitIndex.PartitionOf(matches[0].Key)]);

        var listed = (KeysPartial)index.Finish(new KeysQuery(request.Query).Start(index.Parts[0], scope)).Result;
        listed.Keys.Select(found => (Encoding.UTF8.GetString(found.Key), (int)found.Version.High))
            .ShouldBe(matches.Select(item => (item.Key, item.Written)), ignoreOrder: true);
    }

    [Fact]
    public void A_removed_partition_disappears_at_once_and_all_memory_is_freed()
    {
        Items items = Filled(true, 600);
        foreach (IndexPart part in items.Index.Parts)
            part.RemovePartition(5);
        string[] removed = [.. items.All.Keys.Where(key => SplitIndex.PartitionOf(key) == 5)];
        Array.ForEach(removed, key => items.All.Remove(key));
        items.Put(removed[0]);
        for (int round = 0; round < 2; round++, items.Index.FinishMaintenance())
        {
            items.Index.Keys("*", "LIMIT", 0, 1000).ShouldBe(items.Live.OrderBy(item => item.Written).Select(item => item.Key));
            items.Index.Parts.Sum(part => part.Count).ShouldBe(2 * items.All.Count);
        }
        items.All.Keys.ToList().ForEach(items.Index.Delete);
        items.Index.Parts.Select(part => part.Bytes).ShouldBe([0, 0, 0]);
    }

    private static Items Filled(bool isJson, int keys)
    {
        var items = new Items(Seed, isJson);
        for (int key = 0; key < keys; key++)
            items.Put($"k{key}");
        return items;
    }
}
