using System.Globalization;
using System.Text;
using System.Text.Json;
using Torc.Protocols.Resp;

namespace Torc.Services.Dashboard;

/// <summary>
/// Replies as JSON without loss, unlike <c>torc cli --json</c>: a JSON string cannot hold arbitrary bytes, and a
/// browser rounds numbers to 53 bits. An aggregate is <c>{"kind":"Map","items":[…]}</c>, and any other reply is
/// <c>{"kind":"Integer","bytes":"…"}</c> with its text in base64.
/// </summary>
internal static class ReplyJson
{
    internal static void Write(Utf8JsonWriter json, RespValue reply)
    {
        json.WriteStartObject();
        json.WriteString("kind", reply.Kind.ToString());
        if (IsAggregate(reply))
        {
            json.WriteStartArray("items");
            foreach (RespValue item in reply.Items)
                Write(json, item);
            json.WriteEndArray();
        }
        else
        {
            json.WriteBase64String("bytes", BytesOf(reply).Span);
        }
        json.WriteEndObject();
    }

    /// <summary>The strings and numbers of a reply in order, as the page receives them.</summary>
    internal static IEnumerable<ReadOnlyMemory<byte>> Leaves(RespValue reply) =>
        reply.IsNull ? [] : IsAggregate(reply) ? reply.Items.SelectMany(Leaves) : [BytesOf(reply)];

    private static bool IsAggregate(RespValue reply) =>
        reply.Kind is RespKind.Array or RespKind.Map or RespKind.Set or RespKind.Push;

    private static ReadOnlyMemory<byte> BytesOf(RespValue reply) => reply.Kind is RespKind.Integer or RespKind.Boolean
        ? Encoding.ASCII.GetBytes(reply.Integer.ToString(CultureInfo.InvariantCulture))
        : reply.Bytes;
}
