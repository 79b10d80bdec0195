using Torc.Commands.Collections;
using Torc.Commands.VectorSets.Filters;
using Torc.Core.Rows.Steps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.VectorSets;

/// <summary>One call of VSIM: its options and its search, which it keeps between its steps.</summary>
internal sealed class SimilarityQuery
{
    private const string SyntaxError = "ERR syntax error in VSIM command";

    /// <summary>By default, a filtered search follows the links of this many nodes for each wanted result.</summary>
    private const int ExpansionsPerResult = 100;

    private long _count = 10, _filterEf;
    private int _ef = 100;
    private double _epsilon = 1;
    private bool _hasScores, _hasAttributes, _isExact;
    private FilterExpression? _filter;
    private GraphSearch? _search;

    public static void OnSearch(in ReadContext context, VectorRow? row)
    {
        if (row is null)
        {
            context.Reply.ArrayHeader(0);
            return;
        }
        var progress = CommandProgress.Of(context.Row);
        SimilarityQuery query = progress.Resume<SimilarityQuery>();
        if (query._search is null && query.Start(context.Arguments, row) is { } error)
        {
            context.Reply.Error(error, isLimit: error == FilterParser.TooLongError);
            return;
        }
        query._search!.Run(row, new WorkMeter(progress, isInTransaction: context.Shard is null));
        if (query._search.IsFilterTooCostly)
        {
            context.Reply.LimitError("ERR the number of fields in FILTER times the size of an element's attributes may "
                + $"be at most {FilterExpression.WorkMax} bytes; use fewer fields or shorter attributes");
            return;
        }
        query.Answer(context, row, query._search.FoundOn(0));
    }

    /// <summary>Parses the arguments and creates the search. Returns an error message, or null on success.</summary>
    private string? Start(CommandBuffer arguments, VectorRow row)
    {
        int at = 2;
        string? error = ParseTarget(arguments, row, ref at, out float[] target);
        for (; error is null && at < arguments.Count; at++)
            error = ParseOption(arguments, ref at);
        if (error is not null)
            return error;
        _count = Math.Min(_count, row.Count);
        int breadth = (int)Math.Max(_ef, _count);
        _search = new GraphSearch(row, VectorPoint.Encode(row.Shape, target), breadth, wantedLevel: 0)
        {
            IsExhaustive = _isExact || breadth >= row.Count,
            Filter = _filter,
            ExpansionsMax = _filter is null ? long.MaxValue : _filterEf > 0 ? _filterEf : _count * ExpansionsPerResult,
        };
        return null;
    }

    private static string? ParseTarget(CommandBuffer arguments, VectorRow row, ref int at, out float[] target)
    {
        VectorShape shape = row.Shape;
        target = [];
        if (arguments[at].Is("ELE"u8))
        {
            if (!row.TryFind(arguments[at + 1], out int slot))
                return "ERR element not found in set";
            target = VectorPoint.Decode(shape, row.Node(slot).Point);
            at += 2;
            return null;
        }
        if (VectorArgument.Parse(arguments, ref at) is not { } vector)
            return VectorArgument.InvalidError;
        if (vector.Length == shape.Dimensions)
            target = vector;
        else if (shape.InputDimensions == 0)
            return VectorArgument.DimensionError(vector.Length, shape);
        else if (vector.Length == shape.InputDimensions)
            target = Projection.Apply(vector, shape.Dimensions);
        else
            return VectorArgument.ProjectionError(vector.Length, shape);
        return null;
    }

    private string? ParseOption(CommandBuffer arguments, ref int at)
    {
        ReadOnlySpan<byte> option = arguments[at];
        if (option.Is("WITHSCORES"u8))
            _hasScores = true;
        else if (option.Is("WITHATTRIBS"u8))
            _hasAttributes = true;
        else if (option.Is("TRUTH"u8))
            _isExact = true;
        else if (!option.Is("NOTHREAD"u8))
            return ++at < arguments.Count ? ParseValue(option, arguments[at]) : SyntaxError;
        return null;
    }

    private string? ParseValue(ReadOnlySpan<byte> option, ReadOnlySpan<byte> value)
    {
        if (option.Is("COUNT"u8))
            return ArgumentText.TryInteger(value, out _count) && _count > 0 ? null : "ERR invalid COUNT";
        if (option.Is("EPSILON"u8))
            return ArgumentText.TryAnyDouble(value, out _epsilon) && _epsilon > 0 ? null : "ERR invalid EPSILON";
        if (option.Is("EF"u8))
            return VectorArgument.TryEf(value, out _ef) ? null : VectorArgument.InvalidEfError;
        if (option.Is("FILTER-EF"u8))
            return ArgumentText.TryInteger(value, out _filterEf) && _filterEf > 0 ? null : "ERR invalid FILTER-EF";
        return option.Is("FILTER"u8) ? FilterParser.Parse(value, out _filter) : SyntaxError;
    }

    private void Answer(in ReadContext context, VectorRow row, Candidate[] found)
    {
        (ByteWriter reply, RespProtocol protocol) = (context.Reply, context.Request.Protocol);
        int count = 0, start = reply.Length, extras = (_hasScores ? 1 : 0) + (_hasAttributes ? 1 : 0);
        while (count < Math.Min(found.Length, _count) && found[count].Distance / 2 <= (float)_epsilon)
            count++;
        bool isMap = protocol == RespProtocol.Resp3 && extras > 0;
        if (isMap)
            reply.MapHeader(count, protocol);
        else
            reply.ArrayHeader(count * (1 + extras));
        for (int at = 0; at < count && !ReplyLimit.FailIfExceeded(reply, start); at++)
        {
            NodePart node = row.Node(found[at].Slot);
            reply.Bulk(node.Name);
            if (isMap && extras > 1)
                reply.ArrayHeader(extras);
            if (_hasScores)
                reply.Double(CosineDistance.ToScore(found[at].Distance), protocol);
            if (_hasAttributes)
                VectorReads.WriteAttributes(context, node.Attributes);
        }
    }
}
