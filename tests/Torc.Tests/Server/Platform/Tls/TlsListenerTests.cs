using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Server.Cli.Client;
using Torc.Server.Platform.Sockets;
using Torc.Server.Platform.Tls;

namespace Torc.Tests.Server.Platform.Tls;

/// <summary>
/// Runs real TLS handshakes on an event loop, to check which connections are accepted, which errors the rejected
/// connections get, and that data arrives intact.
/// </summary>
public sealed class TlsListenerTests : IDisposable
{
    private const string Required = "tls-mode=required", Optional = "tls-mode=optional";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private readonly TestCertificates _files = new();

    public void Dispose() => _files.Dispose();

    [Fact]
    public async Task Megabytes_come_back_whole_and_the_end_is_told_both_ways()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        await using SslStream client = Greet(port);
        byte[] sent = new byte[8 << 20];
        new SeededRandom(7).Fill(sent);
        sent[^1] = (byte)'\n';
        byte[] received = new byte[sent.Length];
        await Task.WhenAll(client.WriteAsync(sent).AsTask(), client.ReadExactlyAsync(received).AsTask()).WaitAsync(Patience);
        received.AsSpan().SequenceEqual(sent).ShouldBeTrue();

        client.Write("last\n"u8);
        // This must not overlap a read, because SslStream does not synchronize shutdown with reads.
        await client.ShutdownAsync();
        using var rest = new StreamReader(client);
        (await rest.ReadToEndAsync().WaitAsync(Patience)).ShouldBe("last\n");
    }

    [Fact]
    public async Task Requests_stay_on_the_loop_and_a_read_can_be_cancelled()
    {
        const int requests = 200;
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        await using SslStream client = Greet(port);
        Ask(client, "first").ShouldBe("first");
        int before = port.ReadsOnLoop;
        for (int i = 0; i < requests; i++)
            Ask(client, $"{i}").ShouldBe($"{i}");
        port.ReadsOnLoop.ShouldBeGreaterThan(
            before + (requests * 9 / 10), "only the first few reads may continue on the handshake's thread");

        client.Write("half "u8);
        port.Served!.Transport.Input.CancelPendingRead();
        await port.Cancelled.Task.WaitAsync(Patience);
        Ask(client, "and the rest").ShouldBe("half and the rest");
    }

    [Fact]
    public async Task Records_may_be_cut_at_every_byte_and_a_forged_one_ends_the_connection()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        using NetworkStream network = port.Connect();
        using var client = new TlsChannel(network, network);
        _files.Dialling().Greet(client.Ssl, "localhost");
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
    public async Task An_optional_port_takes_both_and_hands_on_a_plain_connection_as_it_came()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Optional);
        await using SslStream secure = Greet(port);
        Ask(secure, "hello").ShouldBe("hello");
        using NetworkStream plain = port.Connect();
        Ask(plain, "hello").ShouldBe("hello");
        port.Served!.Transport.Input.ShouldBeOfType<LoopReader>();
        (port.Door.Open.Plain, port.Door.Open.Tls).ShouldBe((1, 1));
    }

    [Fact]
    public async Task A_required_port_tells_a_plain_client_and_outlasts_nonsense()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        using NetworkStream plain = port.Connect(), nonsense = port.Connect();
        Ask(plain, "PING").ShouldStartWith("-DENIED this port requires TLS");
        nonsense.Write([0x16, 3, 1, 0, 4, 9, 9, 9, 9]);
        nonsense.CopyTo(Stream.Null);
        port.Served.ShouldBeNull();
        port.Door.Refused.ShouldBe(2);
        await using SslStream client = Greet(port);
        Ask(client, "hello").ShouldBe("hello");
    }

    [Fact]
    public async Task A_client_is_told_what_is_wrong_with_its_certificate()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required, "tls-auth-clients=yes", "tls-auth-clients-user=CN");
        (CertificatePair? Shown, string Cause)[] cases =
        [
            (null, "requires a client certificate, but none was presented"),
            (_files.Authority.ForClient("billing", TestCertificates.LongAgo, TestCertificates.Year), "'billing' expired on"),
            (Foreign(), "which is not among the CAs in tls-ca-cert-file"),
        ];
        foreach ((CertificatePair? shown, string cause) in cases)
        {
            await using SslStream refused = Greet(port, shown);
            Ask(refused, "PING").ShouldMatch($"^-DENIED .*{cause}");
            _files.Logged.ShouldContain(cause);
        }
        port.Served.ShouldBeNull();
        await using SslStream client = Greet(port, _files.Client("billing"));
        Ask(client, "hello").ShouldBe("hello");
        port.Served!.Features.Get<CertificateIdentity>().ShouldBe(new CertificateIdentity("billing"));
    }

    [Fact]
    public async Task Where_a_certificate_is_optional_one_that_is_shown_has_to_hold()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required, "tls-auth-clients=optional");
        await using SslStream without = Greet(port);
        Ask(without, "hello").ShouldBe("hello");
        port.Served!.Features.Get<CertificateIdentity>().ShouldBeNull();
        await using SslStream foreign = Greet(port, Foreign());
        Ask(foreign, "hello").ShouldStartWith("-DENIED");
        await using SslStream known = Greet(port, _files.Client("billing"));
        Ask(known, "hello").ShouldBe("hello");
        port.Served.Features.Get<CertificateIdentity>()
            .ShouldBe(new CertificateIdentity(null), "tls-auth-clients-user is off, so the certificate names no user");
    }

    [Fact]
    public async Task Who_dials_names_what_is_wrong_with_the_node()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        using var other = new TestCertificates();
        Failure(other.Dialling(), "localhost").ShouldEndWith("which is not among the test's");
        Failure(_files.Dialling(), "db2").ShouldStartWith("its certificate 'db1' is not valid for db2, only for: db1, localhost, 127.0.0.1");

        string Failure(TlsClient dialling, string host)
        {
            using var ssl = new SslStream(port.Connect());
            return Should.Throw<TlsRejectedException>(() => dialling.Greet(ssl, host)).Message;
        }
    }

    [Fact]
    public async Task The_shell_notices_that_a_connection_has_ended()
    {
        await using var port = new EchoingPort(TlsPort.Clients, _files, Required);
        using var shell = RespSocket.Connect(port.Address.Host, port.Address.Port, _files.Dialling(), RespReplyLimits.Default, (int)Patience.TotalMilliseconds);
        shell.Send("+hello\r\n"u8);
        shell.Read().Text.ShouldBe("hello");
        shell.HasEnded.ShouldBeFalse();
        port.Served!.Abort();
        SpinWait.SpinUntil(() => shell.HasEnded, Patience).ShouldBeTrue();
    }

    [Fact]
    public async Task The_certificate_of_a_client_opens_no_link()
    {
        await using var port = new EchoingPort(TlsPort.Peers, _files, Required);
        await using SslStream client = Greet(port, _files.Client("billing"));
        Ask(client, "TORCPEER").ShouldStartWith("-the certificate 'billing' is not a node certificate");
        await using SslStream nobody = Greet(port);
        Ask(nobody, "TORCPEER").ShouldStartWith("-this port requires a client certificate");
        port.Served.ShouldBeNull();
    }

    [Theory]
    [InlineData(Required, Required, true, "TLS")]
    [InlineData(Optional, Required, true, "TLS")]
    [InlineData(Optional, Optional, true, "TLS")]
    [InlineData(Optional, Optional, false, "plain")]
    [InlineData("tls-mode=off", Optional, true, "plain")]
    [InlineData(Required, Optional, false, "it refused this node: the certificate 'db2' was issued by")]
    public async Task A_link_has_TLS_where_both_can_and_is_plain_only_where_both_may(string dialler, string acceptor, bool isOfSameAuthority, string outcome)
    {
        await using var port = new EchoingPort(TlsPort.Peers, _files, acceptor);
        using var own = new TestCertificates();
        File.AppendAllText(own.AuthorityFile, _files.Authority.Pair.Certificate);
        own.Put((isOfSameAuthority ? _files : own).Node("db2"));
        TlsPolicy policy = TlsPolicy.Load(own.Settings(dialler));
        var tls = new PeerTls(() => policy, new OpenConnections(), own.Log);

        string ended = await Task.Run(() => tls.Dial(
            port.Address, () => Task.FromResult(port.Transport.Adopt(port.Connect().Socket)), Exchange, default))
            .WaitAsync(Patience);

        ended.ShouldStartWith(outcome);
        own.Logged.Contains("it refused this node").ShouldBe(!isOfSameAuthority);

        static async Task<string> Exchange(ConnectionContext link)
        {
            await link.Transport.Output.WriteAsync("hello\n"u8.ToArray());
            ReadResult read = await link.Transport.Input.ReadAtLeastAsync("hello\n".Length);
            Encoding.ASCII.GetString(read.Buffer).ShouldBe("hello\n");
            return link.Transport is TlsPipe ? "TLS" : "plain";
        }
    }

    private static CertificatePair Foreign() => CertificateAuthority.Make(DateTimeOffset.UtcNow)
        .ForClient("billing", DateTimeOffset.UtcNow, TestCertificates.Year);

    private static string Ask(Stream connection, string line)
    {
        connection.Write(Encoding.ASCII.GetBytes(line + "\n"));
        using var reader = new StreamReader(connection, leaveOpen: true);
        return reader.ReadLine() ?? "";
    }

    private SslStream Greet(EchoingPort port, CertificatePair? shown = null)
    {
        var ssl = new SslStream(port.Connect());
        _files.Dialling(shown).Greet(ssl, "127.0.0.1");
        return ssl;
    }
}
