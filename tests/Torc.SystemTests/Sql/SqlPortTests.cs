using System.Net.Sockets;
using System.Text;
using Npgsql;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Tls;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Sql;

/// <summary>A fixture of one node that accepts clients with and without TLS, and starts on first use.</summary>
public sealed class SqlNode : IDisposable
{
    private readonly Lazy<CertificateSet> _certificates = new(static () => new CertificateSet());
    private TorcCluster? _cluster;

    internal int Port { get; } = FreePorts.Take();

    internal CertificateSet Certificates => _certificates.Value;

    internal TorcNode Node => (_cluster ??= TorcCluster.Start(1,
        [$"--sql-port={Port}", "--durability=os", "--tls-clients=optional", "--tls-auth-clients=optional",
        .. Certificates.NodeOptions(0)]))[0];

    public void Dispose()
    {
        _cluster?.Dispose();
        if (_certificates.IsValueCreated)
            Certificates.Dispose();
    }
}

/// <summary>
/// Tests access control, limits and cancellation for both SQL entry points: the PostgreSQL port and TORC.SQL.
/// </summary>
public sealed class SqlPortTests(SqlNode shared) : IClassFixture<SqlNode>, IDisposable
{
    private const string Endless = "SELECT count(*) FROM generate_series(1, 100000) a, generate_series(1, 100000) b WHERE a + b < 0";

    /// <summary>A PostgreSQL startup message for the user "x", in hexadecimal.</summary>
    private const string Startup = "00000010000300007573657200780000";

    private readonly RespClient _admin = shared.Node.Connect();

    [SystemFact]
    public void The_client_TLS_settings_apply_to_the_SQL_port()
    {
        Psql("sslmode=prefer", "\\conninfo").ShouldContain("SSL connection");
        Psql($"sslmode=verify-ca sslrootcert={shared.Certificates.Authority}", "SELECT 1").ShouldBe("1");
        Psql("sslmode=disable", "SELECT 1").ShouldBe("1");
        using (WithSetting("tls-auth-clients", "yes"))
        {
            Psql("sslmode=require", "SELECT 1").ShouldContain("this port requires a client certificate");
            Psql($"sslmode=require sslcert={shared.Certificates.ClientCertificate} sslkey={shared.Certificates.ClientKey}", "SELECT 1").ShouldBe("1");
        }
    }

    [SystemFact]
    public void A_node_enforces_its_TLS_mode_and_notifies_clients_of_a_shutdown()
    {
        int port = FreePorts.Take();
        using TorcCluster cluster = TorcCluster.Start(1, [$"--sql-port={port}", "--storage=memory",
            "--tls-clients=off", "--tls-auth-clients=no", .. shared.Certificates.NodeOptions(0)]);
        Psql($"port={port} sslmode=require", "SELECT 1").ShouldContain("server does not support SSL");
        Psql($"port={port} sslmode=prefer", "SELECT 1").ShouldBe("1");

        using RespClient admin = cluster[0].Connect();
        admin.Text("CONFIG", "SET", "tls-clients", "required").ShouldBe("OK");

        Wait.UntilHolds(() => Psql($"port={port} sslmode=disable", "SELECT 1").ShouldContain("this port requires TLS"));
        Psql($"port={port} sslmode=require", "SELECT 1").ShouldBe("1");

        using NpgsqlConnection idle = Open($"Username=default;Port={port}");
        cluster[0].StopCleanly();
        Should.Throw<PostgresException>(() => idle.Wait()).SqlState.ShouldBe("57P03");
    }

    [SystemFact]
    public void Passwords_and_ACLs_apply_to_both_SQL_entry_points()
    {
        Psql("", "CREATE TABLE open (id int PRIMARY KEY); CREATE TABLE shut (id int PRIMARY KEY); "
            + "INSERT INTO open VALUES (1); INSERT INTO shut VALUES (2)").ShouldEndWith("INSERT 0 1");
        _admin.Text("ACL", "SETUSER", "ann", "on", ">word", "%R~open:*", "+@all").ShouldBe("OK");

        Psql("user=nobody", "SELECT current_user").ShouldBe("default");
        Psql("user=ann", "SELECT 1").ShouldContain("no password supplied");
        Psql("user=ann password=other", "SELECT 1").ShouldContain("password authentication failed");
        using NpgsqlConnection ann = Open("Username=ann;Password=word");
        Scalar(ann, "SELECT id FROM open").ShouldBe(1);
        ErrorCode(ann, "SELECT id FROM shut").ShouldBeOneOf("42501", "42P01");
        ErrorCode(ann, "INSERT INTO open VALUES (3)").ShouldBe("42501");
        using RespClient client = shared.Node.Connect();
        Value(client, "SELECT id FROM shut").ShouldBe("2");
        client.Text("AUTH", "ann", "word").ShouldBe("OK");
        client.Call("TORC.SQL", "SELECT id FROM shut").IsError.ShouldBeTrue();
        client.Text("TORC.SQL", "DELETE FROM open").ShouldStartWith("NOPERM");

        _admin.Text("ACL", "SETUSER", "ann", "-torc.sql").ShouldBe("OK");
        ErrorCode(ann, "SELECT 1").ShouldBe("42501");
        Psql("user=ann password=word", "SELECT 1").ShouldContain("may not run SQL");
        _admin.Text("ACL", "DELUSER", "ann").ShouldBe("1");
        Wait.UntilHolds(() => _admin.Text("CLIENT", "LIST")!.ShouldNotContain("user=ann"));
    }

    [SystemFact]
    public async Task A_statement_is_stopped_by_a_valid_cancel_request_CLIENT_UNBLOCK_or_CLIENT_KILL()
    {
        using NpgsqlConnection connection = Open();
        using var command = new NpgsqlCommand(Endless, connection);
        async Task<string?> EndedBy(Action<string> end)
        {
            Task running = command.ExecuteScalarAsync();
            end(AwaitRunning());
            return (await Record.ExceptionAsync(() => running))?.GetBaseException().Message;
        }

        (await EndedBy(_ => command.Cancel())).ShouldStartWith("57014");
        (await EndedBy(id =>
        {
            SendRaw($"0000001004D2162E{connection.ProcessID:X8}00000000").ShouldBeEmpty();
            _admin.Text("CLIENT", "UNBLOCK", id).ShouldBe("1", "a cancel with another key has not ended it");
        })).ShouldStartWith("57014");
        Scalar(connection, "SELECT 1").ShouldBe(1);
        (await EndedBy(id => _admin.Text("CLIENT", "KILL", "ID", id).ShouldBe("1"))).ShouldNotBeNull();
        WaitForNoSql();
    }

    [SystemFact]
    public void A_disconnect_cancels_the_running_statement()
    {
        using (var client = new RespClient(shared.Port))
        {
            client.Send([.. Convert.FromHexString(Startup), (byte)'Q', 0, 0, 0, (byte)(Endless.Length + 5), .. Encoding.ASCII.GetBytes(Endless), 0]);
            AwaitRunning();
        }
        WaitForNoSql();
        using (RespClient client = shared.Node.Connect())
        {
            client.Append("TORC.SQL", Endless);
            client.Flush();
            AwaitRunning();
        }
        WaitForNoSql();
    }

    [SystemFact]
    public void Calls_of_one_connection_share_a_transaction_and_keep_their_order()
    {
        using RespClient client = shared.Node.Connect();
        string[][] calls = [["CREATE TABLE notes (id int PRIMARY KEY, body text)"], ["BEGIN"],
            ["INSERT INTO notes VALUES ($1, $2)", "1", "hi"], [Endless], ["COMMIT"],
            ["INSERT INTO notes VALUES (2, 'ho')"]];
        foreach (string[] call in calls)
            client.Append(["TORC.SQL", .. call]);
        client.Append("EXISTS", "notes:1", "notes:2");
        client.Flush();

        _admin.Text("CLIENT", "UNBLOCK", AwaitRunning()).ShouldBe("1");

        calls.Select(_ => client.ReadReply())
            .Select(static reply => reply.IsError ? reply.Text[^6..^1] : reply["done"]!.Text).ToArray()
            .ShouldBe(["CREATE TABLE", "BEGIN", "INSERT 0 1", "57014", "ROLLBACK", "INSERT 0 1"]);
        client.ReadReply().Integer.ShouldBe(1);
    }

    [SystemFact]
    public void Connection_time_and_memory_limits_are_enforced()
    {
        WaitForNoSql();
        using NpgsqlConnection connection = Open();
        using (WithSetting("sql-connections-max", "1"))
        {
            Should.Throw<PostgresException>(() => Open()).SqlState.ShouldBe("53300");
            _admin.Text("TORC.SQL", "SELECT 1").ShouldStartWith("BUSY");
        }
        using (WithSetting("sql-timeout-ms", "50"))
            _admin.Text("TORC.SQL", Endless)!.ShouldMatch("^TIMEOUT .*sql-timeout-ms");
        using (WithSetting("sql-memory-max", "8mb"))
            Psql("", "SELECT repeat('x', 10000) || n FROM generate_series(1, 10000) n ORDER BY 1").ShouldContain("sql-memory-max");
        Scalar(connection, "SELECT 1").ShouldBe(1);
    }

    [SystemFact]
    public void A_failed_COPY_reports_its_line_and_leaves_the_connection_usable()
    {
        Psql("", "CREATE TABLE loaded (id int PRIMARY KEY);\nCOPY loaded FROM STDIN;\n1\nx\n3\n\\.\n"
            + "COPY loaded FROM STDIN;\n4\n\\.\nSELECT max(id) FROM loaded").ShouldMatch("(?s)COPY 1\n4\n.*line 2");
    }

    [SystemTheory]
    [InlineData("2A310D0A24340D0A50494E470D0A", "C08P01")]
    [InlineData("0000000800020000", "C0A000")]
    [InlineData("000000090003000000", "C28000")]
    [InlineData("0000000804D21630" + Startup + "3F00000004", "^NR.*C08P01")]
    [InlineData(Startup + "517FFFFFFF", "C54000")]
    public void A_protocol_violation_gets_an_error_and_closes_the_connection(string sent, string answer) => SendRaw(sent).ShouldMatch("(?s)" + answer);

    public void Dispose() => _admin.Dispose();

    private static object? Scalar(NpgsqlConnection connection, string text)
    {
        using var command = new NpgsqlCommand(text, connection);
        return command.ExecuteScalar();
    }

    private static string ErrorCode(NpgsqlConnection connection, string text) => Should.Throw<PostgresException>(() => Scalar(connection, text)).SqlState;

    private static string? Value(RespClient client, string text) => RespClient.TextOf(client.Call("TORC.SQL", text)["rows"]!.Items[0].Items[0]);

    private NpgsqlConnection Open(string user = "Username=default")
    {
        var connection = new NpgsqlConnection($"Host=127.0.0.1;Port={shared.Port};Pooling=false;{user}");
        connection.Open();
        return connection;
    }

    /// <summary>Runs psql, and returns its stdout followed by its stderr.</summary>
    private string Psql(string options, string script)
    {
        ToolResult result = Tool.RunWithInput(script + "\n", "psql", "-XAtw", $"host=127.0.0.1 port={shared.Port} user=default {options}");
        return (result.Output + result.Errors).Trim();
    }

    /// <summary>Sends raw bytes, and returns everything that the node sends before it closes the connection.</summary>
    private string SendRaw(string hexadecimal)
    {
        using var client = new TcpClient("127.0.0.1", shared.Port) { ReceiveTimeout = (int)Wait.Timeout.TotalMilliseconds };
        client.GetStream().Write(Convert.FromHexString(hexadecimal));
        using var reader = new StreamReader(client.GetStream(), Encoding.Latin1);
        return reader.ReadToEnd();
    }

    /// <summary>Waits until the endless statement is running, and returns its client's ID.</summary>
    private string AwaitRunning()
    {
        RespValue? found = null;
        Wait.Until("the statement", () => (found = _admin.Call("TORC.QUERIES").Items
            .FirstOrDefault(static running => running["statement"]!.Text == Endless)) is not null);
        return $"{found!["client"]!.Integer}";
    }

    private void WaitForNoSql() => Wait.Until("the end of all SQL",
        () => _admin.Call("TORC.QUERIES").Items.Count == 0
        && !_admin.Text("CLIENT", "LIST")!.Contains("lib-name=sql", StringComparison.Ordinal));

    private SqlSettingOverride WithSetting(string name, string value)
    {
        var changed = new SqlSettingOverride(_admin, name, _admin.Call("CONFIG", "GET", name)[name]!.Text);
        _admin.Text("CONFIG", "SET", name, value).ShouldBe("OK");
        return changed;
    }

    private sealed record SqlSettingOverride(RespClient Admin, string Name, string Before) : IDisposable
    {
        public void Dispose() => Admin.Text("CONFIG", "SET", Name, Before).ShouldBe("OK");
    }
}
