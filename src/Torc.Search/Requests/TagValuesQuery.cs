using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Running;

namespace Torc.Search.Requests;

/// <summary>
/// Implements FT.TAGVALS. It scans the documents instead of the tag dictionary, in order to omit tags that occur only
/// in expired documents or in other partitions.
/// </summary>
/// <remarks>
/// A query runs in short steps, and charges its estimated cost to the current step in work units of about 10 ns.
/// </remarks>
public sealed class TagValuesQuery : IndexQuery
{
    private const int BytesPerTag = 56;

    private readonly Field _field;

    private TagValuesQuery(IndexDefinition definition, Field field)
        : base(Query.All(definition)) => _field = field;

    public static bool TryParse(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? request, [NotNullWhen(false)] out string? error) =>
        SearchException.Try<IndexQuery>(
            () =>
            {
                var arguments = new ArgumentReader(command, 2);
                Field field = SearchOptions.ReadField(arguments, definition, FieldType.Tag);
                return arguments.AtEnd ? new TagValuesQuery(definition, field) : throw arguments.UnknownArgumentError();
            },
            out request,
            out error);

    public override Partial NewPartial() => new Tags();

    public override Partial? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var decoded = new Tags();
        while (reader.Remaining > 0 && !reader.Failed)
            decoded.Set.Add(reader.ReadBlob().ToArray());
        return reader.IsFullyRead ? decoded : null;
    }

    protected internal override Collector NewCollector() => new Lister(_field);

    private sealed class Tags : Partial
    {
        public HashSet<byte[]> Set { get; } = new(BytesComparer.Instance);

        public override void Encode(ByteWriter to)
        {
            foreach (byte[] tag in Set)
                to.WriteBlob(tag);
        }

        public override void Merge(Partial other) => Set.UnionWith(((Tags)other).Set);

        public override void WriteReply(ByteWriter to, RespProtocol protocol)
        {
            to.SetHeader(Set.Count, protocol);
            foreach (byte[] tag in Set.Order(BytesComparer.Instance))
                to.Bulk(tag);
        }
    }

    private sealed class Lister(Field field) : Collector
    {
        private readonly Tags _tags = new();

        public override Partial Result => _tags;

        public override int Collect(ReadOnlySpan<int> ids, Matches matches)
        {
            var index = (TagField)matches.IndexContents.Fields[field.Number];
            HashSet<byte[]>.AlternateLookup<ReadOnlySpan<byte>> known = _tags.Set.GetAlternateLookup<ReadOnlySpan<byte>>();
            int taken = 0;
            do
            {
                foreach (int term in index.TermsByDocument[ids[taken]])
                {
                    matches.ChargeWork(4);
                    if (known.Add(index.Terms[term]))
                        matches.ChargeMemory(BytesPerTag + index.Terms[term].Length);
                }
            }
            while (++taken < ids.Length && !matches.IsBudgetSpent);
            return _tags.Set.Count <= matches.Limits.ResultsMax ? taken : throw matches.Limits.TooManyResults();
        }
    }
}
