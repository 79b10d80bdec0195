using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Indexing;
using Torc.Search.Matching;
using Torc.Search.Queries;
using Torc.Search.Running;
using Torc.Search.Words;

namespace Torc.Search.Requests;

/// <summary>
/// Implements FT.SPELLCHECK. For each query word that no document contains, it suggests words within an edit distance,
/// scored by the fraction of documents that contain them. It runs as a match-all query with an optional fuzzy clause
/// for each word.
/// </summary>
/// <remarks>
/// A query runs in short steps, and charges its estimated cost to the current step in work units of about 10 ns.
/// </remarks>
public sealed class SpellingQuery : IndexQuery
{
    private const int WordsMax = 64;
    private const int BytesPerSuggestion = 64;

    private readonly byte[][] _words;

    private SpellingQuery(Query query, byte[][] words)
        : base(query) => _words = words;

    public static bool TryParse(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? request, [NotNullWhen(false)] out string? error) =>
        SearchException.Try<IndexQuery>(() => Parse(definition, command, limits), out request, out error);

    public override Partial NewPartial() => new Suggestions(_words);

    public override Partial? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var decoded = new Suggestions(_words) { Documents = reader.ReadInt64() };
        foreach (Dictionary<byte[], long> similar in decoded.Similar)
        {
            for (uint left = reader.ReadUInt32(); left > 0 && !reader.Failed; left--)
                similar[reader.ReadBlob().ToArray()] = reader.ReadInt64();
        }
        return reader.IsFullyRead ? decoded : null;
    }

    protected internal override Collector NewCollector() => new Counter(new Suggestions(_words));

    private static SpellingQuery Parse(IndexDefinition definition, CommandBuffer command, SearchLimits limits)
    {
        var arguments = new ArgumentReader(command, 2);
        ReadOnlySpan<byte> text = arguments.Bytes("a query");
        var options = new QueryOptions { IsVerbatim = true };
        int distance = 1;
        while (!arguments.AtEnd)
        {
            if (arguments.Take("DISTANCE"))
                distance = (int)arguments.Integer("DISTANCE", 1, 4);
            else if (arguments.Take("TERMS"))
                throw new SearchException(
                    "ERR Dict does not exist: custom dictionaries are not supported, so omit TERMS");
            else if (!options.TryRead(arguments))
                throw arguments.UnknownArgumentError();
        }
        options.Apply(limits);
        TermClause[] words = [.. Query.Parse(definition, text, options).ScoredClauses.Select(scored => scored.Clause).OfType<TermClause>()
            .Where(word => word.Term.Length is > 0 and <= TermPattern.TextBytesMax).DistinctBy(word => word.Term, BytesComparer.Instance)];
        if (words.Length > WordsMax)
            throw new SearchException($"ERR FT.SPELLCHECK takes at most {WordsMax} words");
        Clause[] similar = [.. words.Select(word => new OptionalClause(new PatternClause(word.Fields, new TermPattern(PatternKind.Fuzzy, word.Term, distance))))];
        return new SpellingQuery(new Query(definition, options, new AndClause([new AllClause(), .. similar])), [.. words.Select(word => word.Term)]);
    }

    private sealed class Suggestions(byte[][] words) : Partial
    {
        public long Documents { get; set; }

        /// <summary>
        /// For each query word, the document count of every similar word, including the query word itself.
        /// </summary>
        public Dictionary<byte[], long>[] Similar { get; } = [.. words.Select(_ => new Dictionary<byte[], long>(BytesComparer.Instance))];

        public override void Encode(ByteWriter to)
        {
            to.WriteInt64(Documents);
            foreach (Dictionary<byte[], long> similar in Similar)
            {
                to.WriteUInt32((uint)similar.Count);
                foreach ((byte[] word, long count) in similar)
                {
                    to.WriteBlob(word);
                    to.WriteInt64(count);
                }
            }
        }

        public override void Merge(Partial other)
        {
            var incoming = (Suggestions)other;
            Documents += incoming.Documents;
            for (int index = 0; index < Similar.Length; index++)
            {
                foreach ((byte[] word, long count) in incoming.Similar[index])
                    Similar[index][word] = Similar[index].GetValueOrDefault(word) + count;
            }
        }

        public override void WriteReply(ByteWriter to, RespProtocol protocol)
        {
            int[] unknown = [.. Enumerable.Range(0, words.Length).Where(index => !Similar[index].ContainsKey(words[index]))];
            bool isResp2 = protocol == RespProtocol.Resp2;
            to.Write(isResp2 ? default : "%1\r\n+results\r\n"u8);
            if (isResp2)
                to.ArrayHeader(unknown.Length);
            else
                to.MapHeader(unknown.Length, protocol);
            foreach (int index in unknown)
            {
                to.Write(isResp2 ? "*3\r\n+TERM\r\n"u8 : default);
                to.Bulk(words[index]);
                to.ArrayHeader(Similar[index].Count);
                foreach ((byte[] word, long count) in Similar[index].OrderByDescending(similar => similar.Value).ThenBy(similar => similar.Key, BytesComparer.Instance))
                {
                    to.MapHeader(1, protocol);
                    if (!isResp2)
                        to.Bulk(word);
                    to.Double((double)count / Math.Max(Documents, 1), protocol);
                    if (isResp2)
                        to.Bulk(word);
                }
            }
        }
    }

    private sealed class Counter(Suggestions suggestions) : Collector
    {
        private readonly HashSet<byte[]> _documentWords = new(BytesComparer.Instance);

        public override Partial Result => suggestions;

        public override int Collect(ReadOnlySpan<int> ids, Matches matches)
        {
            int taken = 0;
            do
            {
                for (int index = 0; index < suggestions.Similar.Length; index++)
                {
                    if (matches.Plan.Scored[index] is PatternMatcher similar && similar.MayMatch(ids[taken]))
                        Count(ids[taken], similar, suggestions.Similar[index], matches);
                }
                matches.ChargeWork(suggestions.Similar.Length / 2);
            }
            while (++taken < ids.Length && !matches.IsBudgetSpent);
            suggestions.Documents += taken;
            return taken;
        }

        private void Count(int id, PatternMatcher similar, Dictionary<byte[], long> counts, Matches matches)
        {
            _documentWords.Clear();
            for (int fieldIndex = 0; fieldIndex < similar.Fields.Length; fieldIndex++)
            {
                foreach (int term in similar.Fields[fieldIndex].TermsByDocument[id])
                {
                    matches.ChargeWork(1);
                    if (term != TermField.ValueSeparator && similar.Similarity(fieldIndex, term, id) > 0)
                        _documentWords.Add(similar.Fields[fieldIndex].Terms[term].ToArray());
                }
            }
            foreach (byte[] word in _documentWords)
            {
                matches.ChargeWork(20);
                if ((counts[word] = counts.GetValueOrDefault(word) + 1) == 1)
                    matches.ChargeMemory(BytesPerSuggestion + word.Length);
            }
        }
    }
}
