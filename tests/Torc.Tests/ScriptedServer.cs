using System.Net;
using System.Net.Sockets;
using System.Text;
using Torc.Platform.Settings;

namespace Torc.Tests;

/// <summary>
/// A fake server on loopback that sends one scripted reply for each request. It serves its connections one at a time,
/// and stops listening after the last.
/// </summary>
internal sealed class ScriptedServer
{
    private readonly List<string> _requests = [];

    /// <param name="connections">The replies for each connection. An empty reply closes the connection.</param>
    public ScriptedServer(params string[][] connections)
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        Address = new HostAndPort("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port);
        Served = Task.Run(async () =>
        {
            using TcpListener ownedListener = listener;
            foreach (string[] replies in connections)
                await Serve(ownedListener, replies);
        });
    }

    public HostAndPort Address { get; }

    public Task Served { get; }

    /// <summary>
    /// The requests that the server received. The list is complete when <see cref="Served"/> has completed.
    /// </summary>
    public IReadOnlyList<string> Requests => _requests;

    private async Task Serve(TcpListener listener, string[] replies)
    {
        using TcpClient client = await listener.AcceptTcpClientAsync();
        byte[] request = new byte[4096];
        foreach (string reply in replies)
        {
            int length = await client.GetStream().ReadAtLeastAsync(request, 1, throwOnEndOfStream: false);
            _requests.Add(Encoding.Latin1.GetString(request, 0, length));
            if (reply.Length == 0)
                return;
            await client.GetStream().WriteAsync(Encoding.Latin1.GetBytes(reply));
        }
    }
}
