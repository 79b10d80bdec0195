using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Running;

namespace Torc.Search.Requests;

public static class Explanation
{
    /// <summary>
    /// Parses an FT.EXPLAIN command and writes its reply or error. <paramref name="asLines"/> selects the format of
    /// FT.EXPLAINCLI.
    /// </summary>
    public static void Write(
        IndexDefinition definition, CommandBuffer command, ByteWriter to, RespProtocol protocol, bool asLines,
        int? defaultDialect = null)
    {
        SearchLimits limits = SearchLimits.Default with { ResultsMax = int.MaxValue, DefaultDialect = defaultDialect };
        if (!SearchQuery.TryParse(definition, command, limits, out IndexQuery? request, out string? error))
            to.Error(error);
        else if (asLines)
            ReplyMap.Write(request.Query.Explain().Split('\n'), to, protocol);
        else
            to.Bulk(request.Query.Explain());
    }
}
