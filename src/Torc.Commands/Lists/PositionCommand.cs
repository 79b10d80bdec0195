using Torc.Core.Rows;
using Torc.Core.Rows.Steps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Lists;

/// <summary>LPOS: finds the index of an element in a list.</summary>
internal static class PositionCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        ListCommands.Family.Read("lpos", -3, "6.0.6", "key element [RANK rank] [COUNT num-matches] [MAXLEN len]", OnPosition,
            "Finds the index of an element in a list. RANK selects a later match, or searches from the tail if "
                + "negative, and COUNT returns several matches.",
            check: Check),
    ];

    private struct Options
    {
        public long Rank;
        public long Count; // -1 without COUNT, in which case the reply is a single index
        public long LengthMax;
    }

    private static bool Check(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = TryParse(request.Arguments, out _);
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty;
    }

    private static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, out Options options)
    {
        options = new Options { Rank = 1, Count = -1 };
        for (int i = 3; i < arguments.Count; i += 2)
        {
            bool isRank = arguments[i].Is("RANK"u8), isCount = arguments[i].Is("COUNT"u8), isLength = arguments[i].Is("MAXLEN"u8);
            if (i + 1 == arguments.Count || !(isRank || isCount || isLength))
                return CommandErrors.Syntax;
            if (!ArgumentText.TryInteger(arguments[i + 1], out long number))
                return CommandErrors.NotInteger;
            if (isRank && number == 0)
                return "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list"u8;
            if (isRank && number == long.MinValue)
                return "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"u8;
            if (isCount && number < 0)
                return "ERR COUNT can't be negative"u8;
            if (isLength && number < 0)
                return "ERR MAXLEN can't be negative"u8;
            if (isRank)
                options.Rank = number;
            else if (isCount)
                options.Count = number;
            else
                options.LengthMax = number;
        }
        return default;
    }

    private static void OnPosition(in ReadContext context)
    {
        if (!context.TryElements(RowKind.List, out ElementReader elements))
            return;
        TryParse(context.Arguments, out Options options);
        var query = new ListQuery(
            IsFromEnd: options.Rank < 0,
            Wanted: options.Count switch { < 0 => 1, 0 or > int.MaxValue => int.MaxValue, _ => (int)options.Count },
            Skipped: (int)Math.Min(Math.Abs(options.Rank) - 1, int.MaxValue),
            ExaminedMax: options.LengthMax is 0 or > int.MaxValue ? int.MaxValue : (int)options.LengthMax);
        List<ListMatches> found = context.IsLive ? ListSearch.Find(context.Row, context.Arguments[2], query) : [];
        int count = found.Sum(static matches => matches.Count);
        elements.CheckMemory((long)count * sizeof(int));
        if (options.Count < 0 && count == 0)
            context.Reply.Null(context.Request.Protocol);
        else if (options.Count >= 0)
            context.Reply.ArrayHeader(count);
        foreach (ListMatches matches in found)
        {
            for (int index = 0; index < matches.Count; index++)
                context.Reply.Integer(matches.Rank + (query.IsFromEnd ? matches.Count - 1 - index : index));
        }
    }
}
