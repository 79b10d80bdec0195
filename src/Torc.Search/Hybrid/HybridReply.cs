using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates;

namespace Torc.Search.Hybrid;

/// <summary>
/// Writes the reply of FT.HYBRID. In RESP2, each map is a flat array. There are never warnings, because Torc fails a
/// query where Redis would return part of its result.
/// <code>
/// {total_results: total, results: [{name: value, …}, …], warnings: [], execution_time: milliseconds}
/// </code>
/// </summary>
public sealed class HybridReply(AggregateResult result, RespProtocol protocol, double executionMs)
{
    private bool _hasBegun;

    /// <summary>Writes a bounded number of bytes. Returns false if it must be called again.</summary>
    public bool WriteStep(ByteWriter to)
    {
        if (!_hasBegun)
        {
            _hasBegun = true;
            to.MapHeader(4, protocol);
            to.SimpleString("total_results"u8);
            to.Integer(result.Total);
            to.SimpleString("results"u8);
            to.ArrayHeader(result.Remaining);
        }
        if (!result.WriteMapsStep(to, protocol))
            return false;
        to.SimpleString("warnings"u8);
        to.ArrayHeader(0);
        to.SimpleString("execution_time"u8);
        to.Double(executionMs, protocol);
        return true;
    }
}
