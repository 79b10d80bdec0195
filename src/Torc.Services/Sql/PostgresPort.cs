using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Torc.Hosting.Clients;
using Torc.Node.Clients.Access;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;
using Torc.Sql;
using Torc.Sql.Wire;

namespace Torc.Services.Sql;

/// <summary>
/// Accepts and authenticates PostgreSQL clients. They request TLS with a plaintext message first. After that, the same
/// TLS rules apply as on the Redis client port.
/// </summary>
internal sealed class PostgresPort(SqlRunner runner, RespListener listener, NodeTls tls, PauseBarrier barrier)
{
    private const int EncryptionRequestsMax = 2;

    private static readonly TimeSpan LoginTimeout = TimeSpan.FromSeconds(20);

    private readonly TlsListener _tlsListener = tls.AddListener(TlsPort.Clients with
    {
        Name = "SQL",
        // Formats a TLS refusal as a PostgreSQL error message.
        BinaryRefusal = static reason => ServerMessages.Fatal(new SqlException(SqlState.NotAuthorized,
            reason)
        {
            Hint = "In PostgreSQL clients, set sslmode=require, and sslcert and sslkey for a client "
            + "certificate."
        }),
    });

    internal async Task Serve(ConnectionContext connection)
    {
        using var timeout = new CancellationTokenSource(LoginTimeout);
        using CancellationTokenRegistration onTimeout = timeout.Token.Register(connection.Abort);
        await WithErrorReply(connection, async () =>
        {
            if (await Negotiate(connection.Transport))
                await _tlsListener.Serve(connection, accepted => WithErrorReply(accepted, () => Admit(accepted, onTimeout)));
        });
    }

    private static async Task WithErrorReply(ConnectionContext connection, Func<Task> serve)
    {
        try
        {
            await serve();
        }
        catch (SqlException refusal)
        {
            await LingeringClose.Close(connection.Transport, ServerMessages.Fatal(refusal));
        }
        catch (Exception error) when (LingeringClose.IsDisconnect(error))
        {
            // The client has disconnected, so no error can be sent.
        }
    }

    /// <summary>
    /// Handles the messages that precede TLS. A cancel request is accepted in plaintext even if TLS is required,
    /// because libpq before 17 sends it that way. Returns false after a cancel request, which ends the connection.
    /// </summary>
    private async Task<bool> Negotiate(IDuplexPipe client)
    {
        for (int requests = 0; requests < EncryptionRequestsMax; requests++)
        {
            StartupPacket opening = StartupPacket.Parse(await Read(client.Input, typeBytes: 0, peek: true));
            if (opening is Startup)
                break;
            await Read(client.Input, typeBytes: 0);
            if (opening is CancelRequest key)
            {
                runner.Cancel(key);
                return false;
            }
            bool hasTls = opening is EncryptionRequest { IsTls: true } && tls.Policy.ModeOf(TlsSettings.Clients) != TlsMode.Off;
            await client.Output.WriteAsync(new[] { (byte)(hasTls ? 'S' : 'N') });
            if (hasTls)
                break;
        }
        return true;
    }

    private async Task Admit(ConnectionContext connection, CancellationTokenRegistration onTimeout)
    {
        IDuplexPipe client = connection.Transport;
        StartupPacket opening = StartupPacket.Parse(await Read(client.Input, typeBytes: 0));
        if (opening is CancelRequest key)
        {
            runner.Cancel(key);
            return;
        }
        Startup startup = opening as Startup
            ?? throw new SqlException(SqlState.ProtocolViolation, "encryption was requested twice");
        // After the process was paused, wait until the node's ACL users are up to date again.
        await barrier.WhenOpen();
        CheckAdmission(connection);
        InnerConnection inner = runner.Connect($"{connection.RemoteEndPoint}", $"{connection.LocalEndPoint}", connection.Features.Get<CertificateIdentity>());
        var sqlClient = new PostgresClient(runner, connection, inner);
        try
        {
            Login login = inner.Client.Session.Login;
            bool isLoggedIn = login.IsAuthenticated && (login.UserText == startup.User || !login.UserExists(startup.User));
            await client.Output.WriteAsync((byte[])[.. startup.Negotiation(), .. isLoggedIn ? [] : ServerMessages.AskForPassword]);
            byte[]? password = isLoggedIn ? null : await Read(client.Input, typeBytes: 1) is [(byte)'p', .. var given, 0] ? given
                : throw new SqlException(SqlState.ProtocolViolation, "expected a password");
            if (!runner.TryAdd(sqlClient))
                throw new SqlException(SqlState.TooManyConnections, $"sorry, too many clients: {runner.LimitMessage}");
            await runner.Threads.Run(() => sqlClient.LogIn(startup, password));
            onTimeout.Unregister();
            if (await sqlClient.Serve(new PauseCheck(barrier, connection.Features)))
                throw listener.IsStopping
                    ? Stopping()
                    : new SqlException(SqlState.Terminated,
                        "terminating connection: "
                        + $"{(inner.Client.EndReason is { Length: > 0 } why ? why : "its user no longer exists")}");
        }
        finally
        {
            inner.Client.End("it disconnected");
            runner.Remove(sqlClient);
            await sqlClient.Close();
        }
        await LingeringClose.Close(client);
    }

    private static SqlException Stopping() => new(SqlState.Unavailable,
        "this node is shutting down; connect to another node, or try again after it has restarted");

    private void CheckAdmission(ConnectionContext connection)
    {
        if (listener.IsStopping)
            throw Stopping();
        if (!listener.IsStarted)
            throw new SqlException(SqlState.Unavailable, "Torc is loading its data; try again soon");
        if (listener.Denies(connection))
            throw new SqlException(SqlState.NotAuthorized, Exposure.ProtectedModeError);
        if (listener.RejectIfFull())
            throw new SqlException(SqlState.TooManyConnections, "sorry, too many clients already (maxclients)");
    }

    /// <summary>
    /// Reads a small pre-login message. Returns its type byte, if it has one, and its body, without the length field.
    /// </summary>
    private static async Task<byte[]> Read(PipeReader input, int typeBytes, bool peek = false)
    {
        int head = typeBytes + sizeof(int);
        while (true)
        {
            ReadResult read = await input.ReadAsync();
            ReadOnlySequence<byte> bytes = read.Buffer;
            int length = bytes.Length < head ? sizeof(int) : BinaryPrimitives.ReadInt32BigEndian(bytes.Slice(typeBytes, sizeof(int)).ToArray());
            if (length is < sizeof(int) or > StartupPacket.BytesMax)
            {
                input.AdvanceTo(bytes.End);
                throw new SqlException(SqlState.ProtocolViolation,
                    "invalid message length before login; this port expects the PostgreSQL protocol");
            }
            if (bytes.Length >= typeBytes + length)
            {
                byte[] message = bytes.Slice(0, typeBytes + length).ToArray();
                input.AdvanceTo(bytes.GetPosition(peek ? 0 : message.Length));
                return [.. message.AsSpan(0, typeBytes), .. message.AsSpan(head)];
            }
            input.AdvanceTo(bytes.Start, bytes.End);
            if (read.IsCompleted)
                throw new EndOfStreamException();
        }
    }
}
