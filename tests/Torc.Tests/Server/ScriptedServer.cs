using System.Net;
using System.Net.Sockets;
using System.Text;
using Torc.Server.Platform.Settings;

namespace Torc.Tests.Server;

/// <summary>
/// A fake server on loopback that sends one scripted reply for each request. It serves its connections one at a time,
/// and stops listening after the last.
/// </summary>
internal sealed class ScriptedServer
{
    private readonly List<string> _heard = [];

    /// <param name="connections">The replies for each connection. An empty reply closes the connection.</param>
    public ScriptedServer(params string[][] connections)
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        Address = new HostAndPort("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port);
        Served = Task.Run(async () =>
        {
            using TcpListener door = listener;
            foreach (string[] answers in connections)
                await Serve(door, answers);
        });
    }

    public HostAndPort Address { get; }

    public Task Served { get; }

    /// <summary>
    /// The requests that the server received. The list is complete when <see cref="Served"/> has completed.
    /// </summary>
    public IReadOnlyList<string> Heard => _heard;

    private async Task Serve(TcpListener door, string[] answers)
    {
        using TcpClient client = await door.AcceptTcpClientAsync();
        byte[] question = new byte[4096];
        foreach (string answer in answers)
        {
            int length = await client.GetStream().ReadAtLeastAsync(question, 1, throwOnEndOfStream: false);
            _heard.Add(Encoding.Latin1.GetString(question, 0, length));
            if (answer.Length == 0)
                return;
            await client.GetStream().WriteAsync(Encoding.Latin1.GetBytes(answer));
        }
    }
}
