using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Queries;
using Torc.Search.Running;

namespace Torc.Search.Requests;

/// <summary>
/// Implements <c>FT.PROFILE index SEARCH|AGGREGATE [LIMITED] QUERY query …</c>, which returns the results, the elapsed
/// time and the query tree.
/// </summary>
public static class Profile
{
    public static bool IsAggregate(CommandBuffer command) => IsProfile(command) && command.Count > 2 && Ascii.EqualsIgnoreCase(command[2], "AGGREGATE"u8);

    /// <summary>
    /// Returns the argument index of the query string, in FT.PROFILE or in an ordinary search command.
    /// </summary>
    /// <exception cref="SearchException">The arguments before the query string are invalid.</exception>
    public static int QueryArgumentIndex(CommandBuffer command)
    {
        if (!IsProfile(command))
            return 2;
        var arguments = new ArgumentReader(command, 2);
        if (!arguments.Take("SEARCH") && !arguments.Take("AGGREGATE"))
            throw arguments.Expected("SEARCH or AGGREGATE");
        arguments.Take("LIMITED");
        arguments.Expect("QUERY");
        return arguments.Position;
    }

    public static void Write(ByteWriter to, RespProtocol protocol, IndexQuery request, Partial merged, double totalMs) =>
        Write(to, protocol, request.Query, () => merged.WriteReply(to, protocol), (merged as SearchPartial)?.ReportedTotal, totalMs);

    /// <param name="writeResults">Writes the reply of the profiled command.</param>
    /// <param name="matched">The number of matching documents, or null if it is unknown.</param>
    public static void Write(ByteWriter to, RespProtocol protocol, Query query, Action writeResults, long? matched, double totalMs)
    {
        bool isResp2 = protocol == RespProtocol.Resp2;
        to.Write(isResp2 ? "*2\r\n"u8 : "%2\r\n+Results\r\n"u8);
        writeResults();
        to.Write(isResp2 ? default : "+Profile\r\n"u8);
        ReplyMap iterators = Iterators(QueryPrinter.TreeOf(query));
        if (matched is not null)
            iterators.Insert(1, ("Counter", matched));
        var shardProfile = new ReplyMap { { "Total profile time", totalMs }, { "Warning", "None" }, { "Iterators profile", iterators } };
        new ReplyMap { { "Shards", new[] { shardProfile } }, { "Coordinator", new ReplyMap() } }.Write(to, protocol);
    }

    private static bool IsProfile(CommandBuffer command) => Ascii.EqualsIgnoreCase(command[0], "FT.PROFILE"u8);

    private static ReplyMap Iterators(QueryPrinter.Branch branch)
    {
        var reply = new ReplyMap { { "Type", branch.Label.TrimEnd() + branch.Suffix } };
        if (branch.Children.Length > 0)
            reply.Add("Child iterators", branch.Children.Select(Iterators).ToArray());
        return reply;
    }
}
