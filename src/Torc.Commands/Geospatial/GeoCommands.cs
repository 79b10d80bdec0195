using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Geospatial;

/// <summary>
/// GEOADD, GEOPOS, GEODIST and GEOHASH. Locations are sorted set members whose scores encode their coordinates.
/// Searches are in <see cref="GeoSearchCommands"/>.
/// </summary>
internal static class GeoCommands
{
    private const int HashLength = 11;

    public static readonly CollectionFamily Family = new("geo", "geo", "the number of members");

    public static IEnumerable<CommandSpec> Specs =>
    [
        Family.Update("geoadd", -5, "3.2.0", "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]", OnAdd, "RW update",
            "Adds members at the given coordinates to a sorted set, or moves existing members, and returns how many "
                + "are new.",
            isFast: false, check: CheckAdd)
            with { Event = "zadd" },
        Family.Read("geopos", -2, "3.2.0", "key [member [member ...]]", OnPosition,
            "Looks up the longitude and latitude of each given member."),
        Family.Read("geodist", -4, "3.2.0", "key member1 member2 [M | KM | FT | MI]", OnDistance,
            "Measures how far apart two members are, in meters or the given unit.", check: CheckDistance),
        Family.Read("geohash", -2, "3.2.0", "key [member [member ...]]", OnHash,
            "Encodes the position of each given member as a standard geohash."),
    ];

    private static (bool IfNew, bool IfExists, bool CountsMoved, int PointsAt) Options(CommandBuffer arguments)
    {
        bool ifNew = false, ifExists = false, countsMoved = false;
        int at = 2;
        for (; at < arguments.Count; at++)
        {
            ReadOnlySpan<byte> word = arguments[at];
            if (word.Is("NX"u8))
                ifNew = true;
            else if (word.Is("XX"u8))
                ifExists = true;
            else if (word.Is("CH"u8))
                countsMoved = true;
            else
                break;
        }
        return (ifNew, ifExists, countsMoved, at);
    }

    private static bool CheckAdd(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        (bool ifNew, bool ifExists, _, int at) = Options(arguments);
        string? error = at == arguments.Count || (arguments.Count - at) % 3 != 0 || (ifNew && ifExists) ? "ERR syntax error" : null;
        for (; error is null && at < arguments.Count; at += 3)
            GeoArguments.PointAt(arguments, at, ref error);
        if (error is not null)
            reply.Error(error);
        return error is null;
    }

    private static void OnAdd(ref WriteContext context)
    {
        if (!context.TryOpenElements(RowKind.SortedSet, out ElementTable members))
            return;
        CommandBuffer arguments = context.Arguments;
        (bool ifNew, bool ifExists, bool countsMoved, int at) = Options(arguments);
        int added = 0, moved = 0;
        string? error = null;
        for (; at < arguments.Count; at += 3)
        {
            double score = GeoArguments.PointAt(arguments, at, ref error)!.Value.Score;
            int index = members.Find(arguments[at + 2]);
            if (index < 0 && !ifExists)
            {
                members.Add(arguments[at + 2], score: score);
                added++;
            }
            else if (index >= 0 && !ifNew && members.Score(index) != score)
            {
                members.SetScore(index, score);
                moved++;
            }
        }
        context.StoreIf(added + moved > 0, RowKind.SortedSet, ref members);
        context.Reply.Integer(countsMoved ? added + moved : added);
    }

    private static void OnPosition(in ReadContext context)
    {
        if (!context.TryOpenElements(RowKind.SortedSet, out ElementTable members))
            return;
        context.Reply.ArrayHeader(context.Arguments.Count - 2);
        for (int i = 2; i < context.Arguments.Count; i++)
        {
            int index = members.Find(context.Arguments[i]);
            if (index >= 0)
                GeoArguments.ReplyPoint(GeoPoint.Of(members.Score(index)), context.Request.Protocol, context.Reply);
            else
                context.Reply.NullArray(context.Request.Protocol);
        }
        members.Dispose();
    }

    private static void OnHash(in ReadContext context)
    {
        if (!context.TryOpenElements(RowKind.SortedSet, out ElementTable members))
            return;
        Span<byte> hash = stackalloc byte[HashLength];
        context.Reply.ArrayHeader(context.Arguments.Count - 2);
        for (int i = 2; i < context.Arguments.Count; i++)
        {
            int index = members.Find(context.Arguments[i]);
            if (index < 0)
            {
                context.Reply.Null(context.Request.Protocol);
                continue;
            }
            GeoPoint.Of(members.Score(index)).WriteHash(hash);
            context.Reply.Bulk(hash);
        }
        members.Dispose();
    }

    private static bool CheckDistance(Request request, ByteWriter reply)
    {
        string? error = request.Arguments.Count > 5 ? "ERR syntax error" : null;
        if (request.Arguments.Count == 5)
            GeoArguments.MetersIn(request.Arguments[4], ref error);
        if (error is not null)
            reply.Error(error);
        return error is null;
    }

    private static void OnDistance(in ReadContext context)
    {
        if (!context.TryElements(RowKind.SortedSet, out ElementReader first))
            return;
        ElementReader second = first;
        if (!first.MoveTo(context.Arguments[2]) || !second.MoveTo(context.Arguments[3]))
        {
            context.Reply.Null(context.Request.Protocol);
            return;
        }
        string? error = null;
        double meters = context.Arguments.Count == 5 ? GeoArguments.MetersIn(context.Arguments[4], ref error) : 1;
        GeoArguments.ReplyDistance(GeoPoint.Of(first.Score).DistanceTo(GeoPoint.Of(second.Score)) / meters, context.Reply);
    }
}
