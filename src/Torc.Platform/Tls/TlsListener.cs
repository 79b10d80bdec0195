using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;

namespace Torc.Platform.Tls;

/// <summary>
/// TLS middleware between a port and its connection handler. The first byte distinguishes TLS from plaintext, and a
/// plaintext connection is passed on unchanged, with no further overhead.
/// A rejected client receives the reason in the port's own protocol, so that its user sees a clear error. For that
/// reason, a bad certificate is rejected after the handshake instead of during it.
/// </summary>
internal sealed class TlsListener(TlsPort port, Func<TlsPolicy> currentPolicy, ILogger log)
{
    /// <summary>The first byte of TLS, and of no other protocol that a node speaks.</summary>
    private const byte HandshakeRecord = 0x16;

    private readonly RefusalLog _refusals = new();
    private long _refused;

    internal TlsPort Port => port;

    internal OpenConnections Connections { get; } = new();

    /// <summary>The number of connections refused since the node started.</summary>
    internal long RefusedCount => Interlocked.Read(ref _refused);

    /// <summary>Wraps a connection handler in this middleware.</summary>
    internal Func<ConnectionContext, Task> Wrap(ConnectionDelegate serve) => connection => Serve(connection, serve);

    /// <summary>
    /// Serves a new connection, unless the policy rejects it. If the client uses TLS,
    /// <see cref="ConnectionContext.Transport"/> is replaced with a TLS pipe.
    /// </summary>
    internal async Task Serve(ConnectionContext connection, ConnectionDelegate serve)
    {
        TlsPolicy policy = currentPolicy();
        TlsMode mode = policy.ModeOf(port.ModeSetting);
        int first = mode == TlsMode.Off ? 0 : await FirstByte(connection.Transport.Input);
        if (first < 0)
            return;
        if (first == HandshakeRecord)
            await ServeTls(connection, policy, serve);
        else if (mode == TlsMode.Required)
            await Refuse(connection,
                "this port requires TLS; "
                + $"{(port.IsPeerPort ? $"is {port.ModeSetting.Name} off on that node?" : "use --tls with torc commands")}",
                sendsReason: !port.IsPeerPort);
        else
            await Connections.ServeAndCount(connection, isTls: false, () => serve(connection));
    }

    /// <summary>
    /// Peeks at the first byte. Returns 0 on a timeout, because only a plaintext client stays silent after connecting,
    /// and -1 if the connection has closed.
    /// </summary>
    private static async Task<int> FirstByte(PipeReader input)
    {
        using var timeout = new CancellationTokenSource(TlsPipe.HandshakeTimeout);
        using CancellationTokenRegistration onTimeout = timeout.Token.Register(input.CancelPendingRead);
        try
        {
            ReadResult read = await input.ReadAsync();
            ReadOnlySequence<byte> bytes = read.Buffer;
            int first = !bytes.IsEmpty ? bytes.Slice(0, 1).ToArray()[0] : read.IsCompleted ? -1 : 0;
            input.AdvanceTo(bytes.Start);
            return first;
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            return -1;
        }
    }

    private async Task ServeTls(ConnectionContext connection, TlsPolicy policy, ConnectionDelegate serve)
    {
        // A handshake is CPU-intensive, so it must not run on an event loop.
        if (EventLoop.Current is not null)
            await Task.Yield();
        IDuplexPipe inner = connection.Transport;
        using var pipe = new TlsPipe(inner);
        if (await Handshake(connection, pipe, policy) is not { } verdict)
            return;
        connection.Transport = pipe;
        try
        {
            if (verdict.Problem is { } problem)
            {
                await Refuse(connection, problem, sendsReason: true);
                return;
            }
            connection.Features.Set(verdict.Identity);
            if (port.IsPeerPort)
                await pipe.Output.WriteAsync(Encoding.ASCII.GetBytes($"{TlsPort.Accepted}\n"));
            await Connections.ServeAndCount(connection, isTls: true, () => serve(connection));
        }
        finally
        {
            connection.Transport = inner;
        }
    }

    /// <summary>Runs the handshake and validates the client certificate. Returns null if the handshake fails.</summary>
    private async Task<Verdict?> Handshake(ConnectionContext connection, TlsPipe pipe, TlsPolicy policy)
    {
        CertificateRequirement requirement = port.ClientAuth is { } setting ? policy.Settings.Get(setting) : CertificateRequirement.Yes;
        Verdict verdict = Validate(null, null, SslPolicyErrors.RemoteCertificateNotAvailable, requirement, policy);
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = policy.NodeCertificate,
            EnabledSslProtocols = TlsClient.Protocols,
            AllowRenegotiation = false,
            AllowTlsResume = requirement == CertificateRequirement.No, // a resumed session presents no certificate chain
            ClientCertificateRequired = requirement != CertificateRequirement.No,
            CertificateChainPolicy = CertificateInfo.Policy(policy.Authorities ?? []),
#pragma warning disable CA5359 // The validation result is saved, and enforced before any data is read.
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            {
                verdict = Validate(certificate as X509Certificate2, chain, errors, requirement, policy);
                return true;
            },
#pragma warning restore CA5359
        };
        using var timeout = new CancellationTokenSource(TlsPipe.HandshakeTimeout);
        using CancellationTokenRegistration onTimeout = timeout.Token.Register(connection.Abort);
        try
        {
            await pipe.Channel.Ssl.AuthenticateAsServerAsync(options);
            return verdict;
        }
        catch (Exception error)
        {
            RecordRefusal(connection, timeout.IsCancellationRequested ? "its TLS handshake timed out"
                : $"its TLS handshake failed; does it trust this node's CA? "
                    + $"({error.GetBaseException().Message.TrimEnd('.')})");
            return null;
        }
    }

    private Verdict Validate(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, CertificateRequirement requirement, TlsPolicy policy)
    {
        if (certificate is null)
        {
            const string missing = "this port requires a client certificate, but none was presented; "
                + "use --cert and --key with torc commands";
            return new Verdict(requirement == CertificateRequirement.Yes ? missing : null, null);
        }
        if (errors != SslPolicyErrors.None)
            return new Verdict($"the certificate {CertificateInfo.WhyRefused(certificate, chain, TlsPolicy.AuthoritiesName)}", null);
        // Client certificates come from the same CA, so only the key usage identifies a node.
        bool isNode = CertificateInfo.HasUsage(certificate, CertificateInfo.ServerAuth);
        if (port.IsPeerPort && !isNode)
            return new Verdict(
                $"the certificate {CertificateInfo.Name(certificate)} is not a node certificate: its extended key "
                + "usage lacks serverAuth", null);
        return new Verdict(null, new CertificateIdentity(
            policy.Settings.Get(TlsSettings.UserOfCertificate) == SwitchChoice.On
                ? CertificateInfo.CommonName(certificate)
                : null)
        {
            IsNode = isNode
        });
    }

    /// <param name="connection">The connection to close.</param>
    /// <param name="reason">The reason, on one line.</param>
    /// <param name="sendsReason">
    /// Whether to send the reason. False if the other side would misread it as protocol data.
    /// </param>
    private async Task Refuse(ConnectionContext connection, string reason, bool sendsReason)
    {
        RecordRefusal(connection, reason);
        await LingeringClose.Close(connection.Transport, sendsReason ? port.EncodeRefusal(reason) : []);
    }

    private void RecordRefusal(ConnectionContext connection, string reason)
    {
        Interlocked.Increment(ref _refused);
        string address = (connection.RemoteEndPoint as IPEndPoint)?.Address.ToString() ?? "";
        if (_refusals.ShouldLog(reason, HostClock.MonotonicMicros))
            log.TlsRefused(address, port.Name, reason);
    }

    /// <summary>
    /// The result of validating a client certificate: the reason for rejecting it, or the client's identity. Both are
    /// null if no certificate was presented and none is required.
    /// </summary>
    private sealed record Verdict(string? Problem, CertificateIdentity? Identity);
}
