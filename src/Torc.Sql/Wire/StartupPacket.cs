using Torc.Sql.Values;

namespace Torc.Sql.Wire;

/// <summary>
/// The first message from a PostgreSQL client. It has a length like other messages, but no type byte.
/// </summary>
public abstract record StartupPacket
{
    /// <summary>The maximum size of any message before authentication.</summary>
    public const int BytesMax = 10_000;

    private const int MajorVersion = 3, CancelCode = 80877102, TlsCode = 80877103, GssCode = 80877104;

    /// <summary>Parses the message body, which follows the length field.</summary>
    public static StartupPacket Parse(ReadOnlySpan<byte> body)
    {
        var reader = new MessageReader(body);
        int code = reader.Int32();
        StartupPacket packet = code switch
        {
            CancelCode => new CancelRequest(reader.Int32(), reader.Int32()),
            TlsCode or GssCode => new EncryptionRequest(IsTls: code == TlsCode),
            _ when code >> 16 == MajorVersion => new Startup(code & 0xffff, ReadSettings(ref reader)),
            _ => throw new SqlException(SqlState.NotSupported, $"unsupported frontend protocol {code >>> 16}.{code & 0xffff}: server supports 3.0"),
        };
        reader.ExpectEnd();
        return packet;
    }

    private static Dictionary<string, string> ReadSettings(ref MessageReader reader)
    {
        Dictionary<string, string> settings = [];
        while (reader.Name() is { Length: > 0 } name)
            settings[name] = TextForm.Decode(reader.NulTerminatedString());
        return settings.GetValueOrDefault("user", "").Length > 0
            ? settings
            : throw new SqlException(SqlState.NotAuthorized, "no user name specified in startup packet");
    }
}

/// <summary>An SSLRequest or a GSSENCRequest.</summary>
public sealed record EncryptionRequest(bool IsTls) : StartupPacket;

public sealed record CancelRequest(int ProcessId, int Secret) : StartupPacket;

public sealed record Startup(int MinorVersion, IReadOnlyDictionary<string, string> Settings) : StartupPacket
{
    public string User => Settings["user"];

    /// <summary>
    /// Returns a NegotiateProtocolVersion message if the client asked for a version above 3.0 or for protocol
    /// extensions, and otherwise an empty array.
    /// </summary>
    public byte[] Negotiation()
    {
        string[] unknown = [.. Settings.Keys.Where(static name => name.StartsWith("_pq_.", StringComparison.Ordinal))];
        if (MinorVersion == 0 && unknown.Length == 0)
            return [];
        using var to = new Base.ByteWriter();
        int at = to.Begin('v');
        to.Int32(3 << 16);
        to.Int32(unknown.Length);
        foreach (string name in unknown)
            to.NulTerminatedString(name);
        to.End(at);
        return to.Written.ToArray();
    }

    /// <summary>
    /// Returns all settings, including those in <c>options</c>, such as <c>-c statement_timeout=5s</c>.
    /// </summary>
    internal IEnumerable<(string Name, string Value)> AllSettings() => Settings.GetValueOrDefault("options", "")
        .Replace("\\ ", "\0", StringComparison.Ordinal).Split(' ')
        .Select(static word => word.Replace('\0', ' ').Split('=', 2))
        .Where(static sides => sides.Length == 2)
        .Select(static sides => ((sides[0] is ['-', 'c' or '-', .. var name] ? name : sides[0]).Replace('-', '_'), sides[1]))
        .Concat(Settings.Where(static pair => pair.Key is not ("user" or "database" or "options")).Select(static pair => (pair.Key, pair.Value)));
}
