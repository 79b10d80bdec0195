using System.Text;
using Torc.Node;
using Torc.Node.Clients.Sessions;

namespace Torc.Commands.Administration;

/// <summary>The TLS section of INFO, with Valkey's names. A certificate that is not in use shows as "none".</summary>
internal static class InfoTls
{
    public static void Write(Session session, StringBuilder text)
    {
        CertificatesDescription certificates = session.Host.Certificates;
        Write(text, "tls_server_cert", certificates.Server, session.Now);
        Write(text, "tls_client_cert", certificates.Client, session.Now);
        Write(text, "tls_ca_cert", certificates.Authority, session.Now);
    }

    private static void Write(StringBuilder text, string prefix, CertificateDescription? certificate, Instant now)
    {
        long secondsLeft = certificate is null ? 0 : certificate.ExpiresUnixSeconds - (now.WallMs / 1_000);
        InfoSections.Line(text, prefix + "_serial", certificate?.Serial ?? "none");
        InfoSections.Line(text, prefix + "_expires_in_seconds", Math.Max(secondsLeft, 0));
    }
}
