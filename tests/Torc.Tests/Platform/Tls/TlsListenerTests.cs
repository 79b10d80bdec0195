using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Cli.Client;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;
using Torc.Protocols.Resp;

namespace Torc.Tests.Platform.Tls;

/// <summary>
/// Runs real TLS handshakes on an event loop, to check which connections are accepted, which errors the rejected
/// connections get, and that data arrives intact.
/// </summary>
public sealed class TlsListenerTests : IDisposable
{
    private const string Required = "tls-mode=required", Optional = "tls-mode=optional";
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);
    private readonly TestCertificates _files = new();

    public void Dispose() => _files.Dispose();

    [Fact]
    public async Task A_large_transfer_is_echoed_intact_and_both_sides_shut_down_cleanly()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        await using SslStream client = ConnectTls(port);
        byte[] sent = new byte[8 << 20];
        new SeededRandom(7).Fill(sent);
        sent[^1] = (byte)'\n';
        byte[] received = new byte[sent.Length];
        await Task.WhenAll(client.WriteAsync(sent).AsTask(), client.ReadExactlyAsync(received).AsTask()).WaitAsync(MaxWait);
        received.AsSpan().SequenceEqual(sent).ShouldBeTrue();

        client.Write("last\n"u8);
        // This must not overlap a read, because SslStream does not synchronize shutdown with reads.
        await client.ShutdownAsync();
        using var rest = new StreamReader(client);
        (await rest.ReadToEndAsync().WaitAsync(MaxWait)).ShouldBe("last\n");
    }

    [Fact]
    public async Task Requests_run_on_the_event_loop_and_a_read_can_be_canceled()
    {
        const int requests = 200;
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        await using SslStream client = ConnectTls(port);
        RoundTrip(client, "first").ShouldBe("first");
        int before = port.ReadsOnLoop;
        for (int i = 0; i < requests; i++)
            RoundTrip(client, $"{i}").ShouldBe($"{i}");
        port.ReadsOnLoop.ShouldBeGreaterThan(
            before + (requests * 9 / 10), "only the first few reads may continue on the handshake's thread");

        client.Write("half "u8);
        port.LastConnection!.Transport.Input.CancelPendingRead();
        await port.Cancelled.Task.WaitAsync(MaxWait);
        RoundTrip(client, "and the rest").ShouldBe("half and the rest");
    }

    [Fact]
    public async Task TLS_records_may_be_split_at_any_byte_and_a_forged_record_closes_the_connection()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        using NetworkStream network = port.Connect();
        using var client = new TlsChannel(network, network);
        _files.CreateTlsClient().Handshake(client.Ssl, "localhost");
        var records = new ArrayBufferWriter<byte>();
        client.TryEncrypt("one\ntw"u8.ToArray(), records).ShouldBeTrue();
        client.TryEncrypt("o\n"u8.ToArray(), records).ShouldBeTrue();
        foreach (byte one in records.WrittenSpan)
            network.WriteByte(one);
        var plain = new ArrayBufferWriter<byte>();
        while (plain.WrittenCount < "one\ntwo\n".Length)
            client.Decrypt(new[] { checked((byte)network.ReadByte()) }, plain).ShouldBeTrue();
        Encoding.ASCII.GetString(plain.WrittenSpan).ShouldBe("one\ntwo\n");

        records.Clear();
        client.TryEncrypt("three\n"u8.ToArray(), records).ShouldBeTrue();
        byte[] forged = records.WrittenSpan.ToArray();
        forged[^1] ^= 1;
        network.Write(forged);
        network.ReadByte().ShouldBe(-1);
    }

    [Fact]
    public async Task Optional_mode_accepts_TLS_and_passes_plaintext_connections_through_unwrapped()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Optional);
        await using SslStream secure = ConnectTls(port);
        RoundTrip(secure, "hello").ShouldBe("hello");
        using NetworkStream plain = port.Connect();
        RoundTrip(plain, "hello").ShouldBe("hello");
        port.LastConnection!.Transport.Input.ShouldBeOfType<LoopReader>();
        (port.Listener.Connections.PlaintextCount, port.Listener.Connections.TlsCount).ShouldBe((1, 1));
    }

    [Fact]
    public async Task Required_mode_rejects_plaintext_and_survives_a_malformed_handshake()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        using NetworkStream plain = port.Connect(), malformed = port.Connect();
        RoundTrip(plain, "PING").ShouldStartWith("-DENIED this port requires TLS");
        malformed.Write([0x16, 3, 1, 0, 4, 9, 9, 9, 9]);
        malformed.CopyTo(Stream.Null);
        port.LastConnection.ShouldBeNull();
        port.Listener.RefusedCount.ShouldBe(2);
        await using SslStream client = ConnectTls(port);
        RoundTrip(client, "hello").ShouldBe("hello");
    }

    [Fact]
    public async Task A_client_with_a_bad_certificate_gets_an_error_with_the_cause()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required, "tls-auth-clients=yes", "tls-auth-clients-user=CN");
        (CertificatePair? Shown, string Cause)[] cases =
        [
            (null, "requires a client certificate, but none was presented"),
            (_files.Authority.IssueForClient("billing", TestCertificates.LongAgo, TestCertificates.Year), "'billing' expired on"),
            (UntrustedCertificate(), "which is not among the CAs in tls-ca-cert-file"),
        ];
        foreach ((CertificatePair? presented, string cause) in cases)
        {
            await using SslStream refused = ConnectTls(port, presented);
            RoundTrip(refused, "PING").ShouldMatch($"^-DENIED .*{cause}");
            _files.Logged.ShouldContain(cause);
        }
        port.LastConnection.ShouldBeNull();
        await using SslStream client = ConnectTls(port, _files.Client("billing"));
        RoundTrip(client, "hello").ShouldBe("hello");
        port.LastConnection!.Features.Get<CertificateIdentity>().ShouldBe(new CertificateIdentity("billing"));
    }

    [Fact]
    public async Task An_optional_client_certificate_must_be_valid_if_it_is_presented()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required, "tls-auth-clients=optional");
        await using SslStream without = ConnectTls(port);
        RoundTrip(without, "hello").ShouldBe("hello");
        port.LastConnection!.Features.Get<CertificateIdentity>().ShouldBeNull();
        await using SslStream untrusted = ConnectTls(port, UntrustedCertificate());
        RoundTrip(untrusted, "hello").ShouldStartWith("-DENIED");
        await using SslStream known = ConnectTls(port, _files.Client("billing"));
        RoundTrip(known, "hello").ShouldBe("hello");
        port.LastConnection.Features.Get<CertificateIdentity>()
            .ShouldBe(new CertificateIdentity(null), "tls-auth-clients-user is off, so the certificate names no user");
    }

    [Fact]
    public async Task A_client_reports_why_it_rejects_the_node_certificate()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        using var other = new TestCertificates();
        Failure(other.CreateTlsClient(), "localhost").ShouldEndWith("which is not among the test's");
        Failure(_files.CreateTlsClient(), "db2").ShouldStartWith("its certificate 'db1' is not valid for db2, only for: db1, localhost, 127.0.0.1");

        string Failure(TlsClient client, string host)
        {
            using var ssl = new SslStream(port.Connect());
            return Should.Throw<TlsRejectedException>(() => client.Handshake(ssl, host)).Message;
        }
    }

    [Fact]
    public async Task The_shell_notices_that_a_connection_has_ended()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        using var shell = RespSocket.Connect(port.Address.Host, port.Address.Port, _files.CreateTlsClient(), RespReplyLimits.Default, (int)MaxWait.TotalMilliseconds);
        shell.Send("+hello\r\n"u8);
        shell.Read().Text.ShouldBe("hello");
        shell.HasEnded.ShouldBeFalse();
        port.LastConnection!.Abort();
        SpinWait.SpinUntil(() => shell.HasEnded, MaxWait).ShouldBeTrue();
    }

    [Fact]
    public async Task A_client_certificate_is_refused_on_the_peer_port()
    {
        await using var port = new EchoingPort(TlsPort.Peers, _files, Required);
        await using SslStream client = ConnectTls(port, _files.Client("billing"));
        RoundTrip(client, "TORCPEER").ShouldStartWith("-the certificate 'billing' is not a node certificate");
        await using SslStream anonymous = ConnectTls(port);
        RoundTrip(anonymous, "TORCPEER").ShouldStartWith("-this port requires a client certificate");
        port.LastConnection.ShouldBeNull();
    }

    [Theory]
    [InlineData(Required, Required, true, "TLS")]
    [InlineData(Optional, Required, true, "TLS")]
    [InlineData(Optional, Optional, true, "TLS")]
    [InlineData(Optional, Optional, false, "plain")]
    [InlineData("tls-mode=off", Optional, true, "plain")]
    [InlineData(Required, Optional, false, "it refused this node: the certificate 'db2' was issued by")]
    public async Task A_peer_link_prefers_TLS_and_uses_plaintext_only_if_both_sides_allow_it(string dialer, string acceptor, bool isOfSameAuthority, string outcome)
    {
        await using var port = new EchoingPort(TlsPort.Peers, _files, acceptor);
        using var dialerFiles = new TestCertificates();
        File.AppendAllText(dialerFiles.AuthorityFile, _files.Authority.Pair.Certificate);
        dialerFiles.Install((isOfSameAuthority ? _files : dialerFiles).Node("db2"));
        TlsPolicy policy = TlsPolicy.Load(dialerFiles.Settings(dialer));
        var tls = new PeerTls(() => policy, new OpenConnections(), dialerFiles.Log);

        string ended = await Task.Run(() => tls.Dial(
            port.Address, () => Task.FromResult(port.Transport.Adopt(port.Connect().Socket)), Exchange, default))
            .WaitAsync(MaxWait);

        ended.ShouldStartWith(outcome);
        dialerFiles.Logged.Contains("it refused this node").ShouldBe(!isOfSameAuthority);

        static async Task<string> Exchange(ConnectionContext link)
        {
            await link.Transport.Output.WriteAsync("hello\n"u8.ToArray());
            ReadResult read = await link.Transport.Input.ReadAtLeastAsync("hello\n".Length);
            Encoding.ASCII.GetString(read.Buffer).ShouldBe("hello\n");
            return link.Transport is TlsPipe ? "TLS" : "plain";
        }
    }

    private static CertificatePair UntrustedCertificate() => CertificateAuthority.Create(DateTimeOffset.UtcNow)
        .IssueForClient("billing", DateTimeOffset.UtcNow, TestCertificates.Year);

    private static string RoundTrip(Stream connection, string line)
    {
        connection.Write(Encoding.ASCII.GetBytes(line + "\n"));
        using var reader = new StreamReader(connection, leaveOpen: true);
        return reader.ReadLine() ?? "";
    }

    private SslStream ConnectTls(EchoingPort port, CertificatePair? presented = null)
    {
        var ssl = new SslStream(port.Connect());
        _files.CreateTlsClient(presented).Handshake(ssl, "127.0.0.1");
        return ssl;
    }
}
