using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Search.Requests;

/// <summary>
/// A RESP map that is built in memory before it is written. It is meant for infrequent, complex replies such as
/// FT.INFO.
/// </summary>
internal sealed class ReplyMap : List<(string Name, object? Value)>
{
    /// <summary>Words that follow the pairs in RESP2, and are the value of <c>flags</c> in RESP3.</summary>
    public string[]? Flags { get; init; }

    public void Add(string name, object? value) => Add((name, value));

    /// <summary>
    /// Writes any supported value. A <c>string</c> becomes a RESP simple string, so user-supplied text must be passed
    /// as bytes.
    /// </summary>
    public static void Write(object? value, ByteWriter to, RespProtocol protocol)
    {
        switch (value)
        {
            case string word:
                to.SimpleString(word);
                break;
            case byte[] text:
                to.Bulk(text);
                break;
            case int or long:
                to.Integer(Convert.ToInt64(value));
                break;
            case double number:
                to.Double(number, protocol);
                break;
            case ReplyMap map:
                map.Write(to, protocol);
                break;
            case IReadOnlyCollection<object> items:
                to.ArrayHeader(items.Count);
                foreach (object item in items)
                    Write(item, to, protocol);
                break;
            default:
                to.Null(protocol);
                break;
        }
    }

    public void Write(ByteWriter to, RespProtocol protocol)
    {
        bool isResp2 = protocol == RespProtocol.Resp2;
        if (isResp2)
            to.ArrayHeader(2 * Count + (Flags?.Length ?? 0));
        else
            to.MapHeader(Count + (Flags is null ? 0 : 1), protocol);
        foreach ((string name, object? value) in Flags is null || isResp2 ? this : this.Append(("flags", Flags)))
        {
            to.SimpleString(name);
            Write(value, to, protocol);
        }
        foreach (string flag in isResp2 ? Flags ?? [] : [])
            to.SimpleString(flag);
    }
}
