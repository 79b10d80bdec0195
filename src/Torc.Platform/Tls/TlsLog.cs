namespace Torc.Platform.Tls;

/// <summary>The log messages for TLS. Their event IDs must not change.</summary>
internal static partial class TlsLog
{
    /// <summary>Logs the TLS modes and the certificate that now count, that is, are in effect.</summary>
    [LoggerMessage(200, LogLevel.Information,
        "TLS for clients {Clients}, peers {Peers}, HTTP {Http}, with the certificate {Name}, which is valid until "
        + "{End}")]
    internal static partial void TlsCounts(this ILogger log, string clients, string peers, string http, string name, string end);

    /// <summary>Logs a security warning, for example about a certificate that expires soon.</summary>
    [LoggerMessage(201, LogLevel.Warning, "{What}")]
    internal static partial void Unsafe(this ILogger log, string what);

    [LoggerMessage(202, LogLevel.Warning, "refused a connection from {Address} to the port for {Port}: {Reason}")]
    internal static partial void TlsRefused(this ILogger log, string address, string port, string reason);

    [LoggerMessage(203, LogLevel.Warning,
        "cannot use TLS with the node at {Address}, so trying an unencrypted link: {Reason}")]
    internal static partial void LinkIsPlain(this ILogger log, string address, string reason);

    [LoggerMessage(204, LogLevel.Warning, "cannot use TLS with the node at {Address}, so there is no link: {Reason}")]
    internal static partial void NoTlsLink(this ILogger log, string address, string reason);
}
