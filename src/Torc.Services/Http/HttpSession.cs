using System.Text.Json;
using Torc.Base;
using Torc.Hosting.Clients;
using Torc.Node.Clients.Access;
using Torc.Platform.Text;
using Torc.Protocols.Resp;
using Torc.Services.Dashboard;

namespace Torc.Services.Http;

/// <summary>
/// An internal client connection that lasts for one HTTP request. It is authenticated, authorized and audited like any
/// other client.
/// </summary>
internal sealed class HttpSession : IDisposable
{
    private readonly InnerConnection _connection;
    private readonly CancellationTokenRegistration _cancellation;

    /// <param name="cancelled">
    /// Closes the connection, so that a pending <see cref="InnerConnection.CallAsync"/> throws.
    /// </param>
    internal HttpSession(InnerConnection connection, string libraryName, CancellationToken cancelled)
    {
        _connection = connection;
        connection.Client.Session.LibraryName = libraryName;
        _cancellation = cancelled.Register(() => connection.Client.End("the HTTP request was canceled"));
    }

    internal Login Login => _connection.Client.Session.Login;

    internal bool WasReplyTooLarge => _connection.WasReplyTooLarge;

    /// <summary>Logs in and selects RESP3. Returns false if the password is missing or wrong.</summary>
    internal async Task<bool> TryLogIn(HttpCaller caller)
    {
        if (caller.Password is null && !Login.IsAuthenticated)
            return false;
        using var hello = new ByteWriter();
        hello.ArrayHeader(caller.Password is null ? 2 : 5);
        hello.Bulk("HELLO"u8);
        hello.Bulk("3"u8);
        if (caller.Password is not null)
        {
            hello.Bulk("AUTH"u8);
            hello.Bulk(caller.User!);
            hello.Bulk(caller.Password);
        }
        return !(await _connection.CallAsync(hello.WrittenMemory)).IsError;
    }

    internal async Task<RespValue> Call(string[] words)
    {
        using var command = new ByteWriter();
        command.Command(words);
        return await _connection.CallAsync(command.WrittenMemory);
    }

    internal async Task<RespValue> Call(byte[][] arguments)
    {
        using var command = new ByteWriter();
        command.ArrayHeader(arguments.Length);
        foreach (byte[] argument in arguments)
            command.Bulk(argument);
        return await _connection.CallAsync(command.WrittenMemory);
    }

    internal async Task<NodeReply> Run(int node, string[] words)
    {
        RespValue reply = await Call(words);
        if (reply.IsError)
            return new NodeReply(node, null, reply.Text);
        using var json = new ByteWriter();
        ReplyText.Write(json, reply, ReplyStyle.Json, isMultilineText: false);
        return new NodeReply(node, JsonElement.Parse(json.Written), null);
    }

    public void Dispose()
    {
        _cancellation.Dispose();
        _connection.Client.End("it disconnected");
    }
}
