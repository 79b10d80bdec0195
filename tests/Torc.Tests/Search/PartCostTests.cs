using System.Text;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Tests.Search;

/// <summary>
/// Checks the memory use, allocations and query steps of an <see cref="IndexPart"/>, which is one shard's part of a
/// search index.
/// </summary>
public sealed class PartCostTests
{
    private const int Keys = 30_000;

    private readonly SplitIndex _index = new("FT.CREATE i SCHEMA user TAG amount NUMERIC");

    [Fact]
    public void A_document_uses_little_memory_and_a_tag_query_finishes_in_one_step()
    {
        IndexPart part = _index.Parts[0];
        for (int key = 0; key < Keys; key++)
            part.Put(
                0, Encoding.UTF8.GetBytes($"session:{key}"), new DocumentVersion((ulong)key, 0), 0,
                SplitIndex.Pairs("user", $"u{key % (Keys / 10)}", "amount", key));
        (part.Bytes / Keys).ShouldBeLessThan(130);

        QueryRun Start(string query)
        {
            SearchQuery.TryParse(
                part.Definition, SplitIndex.Command("FT.SEARCH", "i", query, "NOCONTENT"), _index.Limits,
                out IndexQuery? parsed, out _).ShouldBeTrue();
            return parsed.Start(part, _index.Scope(_ => true));
        }
        QueryRun byTag = Start("@user:{u7} @amount:[0 inf]");
        byTag.Step(_index, 1000).ShouldBe(StepOutcome.Done);
        byTag.Matched.ShouldBe(10);
        Start("@amount:[0 inf]").Step(_index, 1000).ShouldBe(StepOutcome.More);
    }

    [Fact]
    public void Prefetching_existing_and_missing_keys_allocates_nothing()
    {
        IndexPart part = _index.Parts[0];
        byte[][] keys = [[], .. Enumerable.Range(1, 1_199).Select(key => Encoding.UTF8.GetBytes($"session:{key}"))];
        static string[] Users(int key) => ["in blocks", "in blocks", $"few{key / 50}", $"only{key}", "one,two"];
        for (int key = 0; key < 1_000; key++)
            part.Put(key % 7, keys[key], default, key % 2, SplitIndex.Pairs("user", Users(key)[key % 5]));
        part.Remove(keys[1]).ShouldBeTrue();
        part.RemovePartition(3);
        (int, long) before = (part.Count, part.Bytes);
        var prefetcher = new KeyPrefetcher();

        Allocations.MinBytes(() =>
        {
            for (int key = 0; key < keys.Length; key++)
            {
                prefetcher.Add(part, keys[key]);
                prefetcher.Add(_index.Parts[1], keys[key]);
                if (key % 150 == 149)
                    prefetcher.Finish();
            }
        }).ShouldBe(0);
        (part.Count, part.Bytes).ShouldBe(before);
    }

    [Theory]
    [InlineData("FT.CREATE i SCHEMA user TAG amount NUMERIC note TEXT")]
    [InlineData("FT.CREATE i ON STRING SCHEMA $.user TAG $.amount NUMERIC $.note TEXT")]
    public void A_write_of_known_terms_allocates_nothing(string create)
    {
        IndexPart part = new SplitIndex(create).Parts[0];
        bool isJson = part.Definition.IsJson;
        byte[][] documents = [.. Enumerable.Range(0, 3).Select(number => isJson
            ? Encoding.UTF8.GetBytes($$"""{"user":"U{{number}}","amount":{{number}}.5,"note":"running cats {{number}}"}""")
            : SplitIndex.Pairs("user", $"U{number}", "amount", number + 0.5, "note", $"running cats {number}").Bytes.ToArray())];
        int writes = 0;
        Allocations.MinBytes(() =>
        {
            for (int end = writes + 500; writes < end; writes++)
                Assert.True(part.Put(
                    0, [(byte)(writes % 20)], default, 0,
                    isJson ? Document.OfJson(documents[writes % 3]) : Document.OfPairs(documents[writes % 3])));
        }).ShouldBe(0);
    }
}
