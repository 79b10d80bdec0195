using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Core.Rows.Steps;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Geospatial;

/// <summary>
/// The internal command that reads only those members of a long sorted set that a search stores. It takes the key, the
/// search's form and its whole command. Repeating the search on the reply gives the same result.
/// </summary>
internal static class GeoSubsetCommand
{
    private const string Name = "torc.geosubset";
    private const int FormAt = 2, SearchAt = 3;

    public static CommandSpec Spec =>
        SubsetCommands.Make(Name, -4, OnRead, "Reads the members that a geospatial search finds.");

    public static void Ask(PlanContext context, int keyAt, GeoSearchForm form)
    {
        Request request = context.NewRequest(Name);
        request.Arguments.Add(context.Arguments[keyAt]);
        NumberArgument.Add(request.Arguments, (ulong)form);
        SubsetCommands.AskWithArguments(context, request, from: 0);
    }

    private static void OnRead(in ReadContext context)
    {
        if (!context.IsLive || context.Row.Kind != RowKind.SortedSet)
        {
            InternalCommands.OnRow(context); // the key has changed since it was counted
            return;
        }
        using var search = new CommandBuffer();
        for (int at = SearchAt; at < context.Arguments.Count; at++)
            search.Add(context.Arguments[at]);
        var form = (GeoSearchForm)NumberArgument.At(context.Arguments, FormAt);
        GeoSearchOptions.TryParse(search, form, mayStore: true, out GeoSearchOptions options);
        var members = new ElementReader(context.Row, 0);
        List<GeoSearch.Found> found = GeoSearch.Find(members, search, options, CommandProgress.Of(context.Row)) ?? [];
        double centerScore = 0;
        bool hasCenter = options.MemberAt > 0 && members.TryGetScore(search[options.MemberAt], out centerScore);
        var subset = new ElementTable(RowKind.SortedSet, default, 0);
        foreach (GeoSearch.Found match in found)
            subset.Add(match.Name, score: match.Score);
        if (hasCenter && subset.Find(search[options.MemberAt]) < 0)
            subset.Add(search[options.MemberAt], score: centerScore);
        using var packed = new ByteWriter();
        subset.Pack(packed);
        subset.Dispose();
        SubsetCommands.Answer(context.Reply, RowKind.SortedSet, packed.Written, "add a COUNT");
    }
}
