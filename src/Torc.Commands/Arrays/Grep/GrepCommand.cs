using Torc.Commands.Collections;
using Torc.Core.Rows.Steps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays.Grep;

/// <summary>
/// ARGREP. It searches in steps, and builds its reply as it goes. If the reply gets long, it keeps only the matching
/// indexes, and then streams their elements from a snapshot.
/// </summary>
internal static class GrepCommand
{
    public static void OnGrep(in ReadContext context)
    {
        (CommandBuffer arguments, ByteWriter reply) = (context.Arguments, context.Reply);
        if (!TryBound(arguments[2], reply, out ulong? from) || !TryBound(arguments[3], reply, out ulong? to))
            return;
        var progress = CommandProgress.Of(context.Row);
        Search search = progress.Resume<Search>();
        if ((search.Query ??= GrepQuery.Parse(arguments, reply)) is not { } query || !context.HasArrayOrNothing())
            return;
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        ulong lastIndex = Math.Max(row.Length, 1) - 1;
        search.BeginStep(context, mayPause: progress != CommandProgress.None);
        if (search.Found is null && context.StreamedBytesMin == long.MaxValue)
        {
            reply.LimitError(ReplyLimit.Error);
            return;
        }
        search.Run(row, from ?? lastIndex, to ?? lastIndex, progress);
        if (search.Error is { } error)
        {
            reply.LimitError(error);
        }
        else if (search.Found is { } found)
        {
            reply.ArrayHeader(search.Indexes.Count);
            reply.Write(found.Written);
        }
        else
        {
            ArrayRange range = row.RangeOf(search.Indexes[0], search.Indexes[^1]);
            new RangeReply(query.Shape, context.Request.Protocol, range) { Selected = search.Indexes }
                .Stream(context, row.Large!);
        }
    }

    /// <summary>The bound is null for the end of the array.</summary>
    private static bool TryBound(ReadOnlySpan<byte> text, ByteWriter reply, out ulong? bound)
    {
        ulong index = 0;
        bool isValid = text is [(byte)'-' or (byte)'+'] || ArrayAccess.TryIndex(text, reply, out index);
        bound = text is [(byte)'+'] ? null : index;
        return isValid;
    }

    private sealed class Search : RangeScan
    {
        /// <summary>A step of a pattern takes about as long as searching this many bytes.</summary>
        private const int WorkPerStep = 4;

        private const int IndexesMax = ReplyLimit.BytesMax / sizeof(ulong);

        private readonly MatchBudget _budget = new();
        private RespProtocol _protocol;
        private long _streamedBytesMin;
        private bool _mayPause;

        public GrepQuery? Query { get; set; }

        public List<ulong> Indexes { get; } = [];

        /// <summary>The reply without its header, or null if it will be streamed.</summary>
        public ByteWriter? Found { get; private set; } = ByteWriter.Small();

        public string? Error { get; private set; }

        protected override bool IsFinished => Error is not null || Indexes.Count == Query!.Limit;

        public void BeginStep(in ReadContext context, bool mayPause)
        {
            _protocol = context.Request.Protocol;
            _streamedBytesMin = context.StreamedBytesMin;
            _mayPause = mayPause;
        }

        protected override long Visit(ArrayElement element)
        {
            if (_mayPause)
                _budget.Renew();
            long spent = _budget.Spent;
            bool matches = Query!.Matches(element.Value, _budget);
            if (_budget.IsExceeded)
                Error = MatchBudget.ErrorAt(element.Index);
            else if (matches)
                Add(element);
            return WorkPerStep * (_budget.Spent - spent);
        }

        protected override void OnPieceVisited(scoped in ArrayRow row) =>
            row.Large?.ReserveMemory(((long)Indexes.Count * sizeof(ulong)) + (Found?.Length ?? 0));

        private void Add(ArrayElement element)
        {
            Indexes.Add(element.Index);
            if (Found is not null)
                RangeReply.WriteElement(Found, Query!.Shape, element, _protocol);
            if (Found?.Length > _streamedBytesMin)
            {
                Found.Dispose();
                Found = null;
            }
            if (Found?.Length > ReplyLimit.BytesMax || Indexes.Count > IndexesMax)
                Error = ReplyLimit.Error;
        }
    }
}
