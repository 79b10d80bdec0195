namespace Torc.Platform.Tls;

/// <summary>
/// A node's TLS status: the mode (off, optional or required) of each kind of port, the issuer and expiry time of its
/// certificate, and the number of client connections and peer links that are still unencrypted.
/// </summary>
public sealed record TlsStatus(string Clients, string Peers, string Http, string Authority, DateTime Expires, int PlainClients, int PlainLinks);
