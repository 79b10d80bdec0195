using System.Text;

namespace Torc.Protocols.Resp;

/// <summary>The type of a RESP2 or RESP3 reply.</summary>
public enum RespKind : byte
{
    SimpleString,
    Error,
    Integer,
    Bulk,
    Null,
    Array,
    Boolean,
    Double,
    BigNumber,
    BulkError,
    Verbatim,
    Map,
    Set,
    Push,
}

/// <summary>
/// A parsed reply, as a small immutable tree. It is meant for clients such as the simulator, <c>torc status</c> and
/// tests. The server writes its replies without it.
/// </summary>
public sealed class RespValue
{
    private const int VerbatimFormatLength = 3;

    internal RespValue(RespKind kind, byte[]? bytes = null, RespValue[]? items = null, long integer = 0, double number = 0)
    {
        Kind = kind;
        Bytes = bytes ?? [];
        Items = items ?? [];
        Integer = integer;
        Double = number;
    }

    public RespKind Kind { get; }

    /// <summary>
    /// The text of a simple string, error, bulk string, big number or double, as it was sent. For a verbatim string, it
    /// excludes the format prefix.
    /// </summary>
    public ReadOnlyMemory<byte> Bytes { get; private init; }

    /// <summary>The elements of an array, set or push message, or the alternating keys and values of a map.</summary>
    public IReadOnlyList<RespValue> Items { get; }

    /// <summary>The value of an integer; 1 or 0 for a boolean.</summary>
    public long Integer { get; }

    /// <summary>The value of a double.</summary>
    public double Double { get; }

    /// <summary>The format of a verbatim string, <c>txt</c> or <c>mkd</c>. Empty for other types.</summary>
    public string Format { get; private init; } = "";

    /// <summary>The RESP3 attributes of the reply, as alternating names and values. Usually empty.</summary>
    public IReadOnlyList<RespValue> Attributes { get; internal set; } = [];

    public bool IsNull => Kind == RespKind.Null;

    public bool IsError => Kind is RespKind.Error or RespKind.BulkError;

    /// <summary><see cref="Bytes"/> as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>
    /// Looks up a key in a map, or in the flat array that RESP2 sends for a map. Returns null if the key is missing.
    /// </summary>
    public RespValue? this[string key]
    {
        get
        {
            for (int index = 0; index + 1 < Items.Count; index += 2)
            {
                if (Items[index].Text == key)
                    return Items[index + 1];
            }
            return null;
        }
    }

    /// <summary>Parses a verbatim string such as <c>txt:…</c>. Returns null if it has no format prefix.</summary>
    internal static RespValue? TryVerbatim(byte[] payload)
    {
        if (payload.Length <= VerbatimFormatLength || payload[VerbatimFormatLength] != ':')
            return null;
        return new RespValue(RespKind.Verbatim)
        {
            Bytes = payload.AsMemory(VerbatimFormatLength + 1),
            Format = Encoding.Latin1.GetString(payload, 0, VerbatimFormatLength),
        };
    }

    /// <summary>Formats the reply in the style of redis-cli, for display and failure messages.</summary>
    public override string ToString() => Kind switch
    {
        RespKind.Null => "(nil)",
        RespKind.Integer => $"(integer) {Integer}",
        RespKind.Boolean => Integer != 0 ? "(true)" : "(false)",
        RespKind.Double => $"(double) {Text}",
        RespKind.BigNumber => $"(big number) {Text}",
        RespKind.Error or RespKind.BulkError => $"(error) {Text}",
        RespKind.Array => $"[{string.Join(", ", Items)}]",
        RespKind.Map => $"{{{string.Join(", ", Items)}}}",
        RespKind.Set => $"~[{string.Join(", ", Items)}]",
        RespKind.Push => $">[{string.Join(", ", Items)}]",
        _ => $"\"{Text}\"",
    };
}
