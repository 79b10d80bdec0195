using System.Text;
using Torc.Core.Rows;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streaming;

/// <summary>What a reply has for each element of a collection.</summary>
internal enum ElementShape
{
    Names,

    /// <summary>The names, as a RESP3 set.</summary>
    Set,

    /// <summary>The values of a hash.</summary>
    Values,

    /// <summary>The fields and values of a hash, as a RESP3 map.</summary>
    Map,

    /// <summary>The names with their scores or values, which RESP3 nests in pairs.</summary>
    Pairs,
}

/// <summary>Writes a streamed reply that lists elements.</summary>
internal readonly record struct ElementFormat(RowKind Kind, ElementShape Shape, RespProtocol Protocol)
{
    /// <summary>The length of the reply can exceed 31 bits, because RESP2 counts both halves of a pair.</summary>
    public void WriteHeader(ByteWriter to, long count)
    {
        bool isResp3 = Protocol == RespProtocol.Resp3;
        char type = !isResp3 ? '*' : Shape == ElementShape.Set ? '~' : Shape == ElementShape.Map ? '%' : '*';
        long length = !isResp3 && Shape is ElementShape.Map or ElementShape.Pairs ? 2 * count : count;
        to.Write(Encoding.ASCII.GetBytes($"{type}{length}\r\n"));
    }

    public void Write(ByteWriter to, scoped in ElementReader element)
    {
        if (Shape == ElementShape.Pairs && Protocol == RespProtocol.Resp3)
            to.ArrayHeader(2);
        if (Shape != ElementShape.Values)
            to.Bulk(element.Name);
        if (Shape == ElementShape.Pairs && Kind == RowKind.SortedSet)
            to.Double(element.Score, Protocol);
        else if (Shape is ElementShape.Values or ElementShape.Map or ElementShape.Pairs)
            to.Bulk(element.Value);
    }
}
