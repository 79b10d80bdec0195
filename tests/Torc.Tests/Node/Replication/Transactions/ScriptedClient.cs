using System.Text;
using Torc.Base;
using Torc.Node.Clients.Sessions;
using Torc.Protocols.Resp;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>A client of a <see cref="LoopCluster"/> that waits for each reply before its next command.</summary>
internal sealed class ScriptedClient
{
    private readonly LoopNode _node;
    private readonly Session _session;
    private readonly IEnumerator<string?> _commands;

    /// <param name="node">The node that the client connects to.</param>
    /// <param name="script">Yields commands with space-separated arguments, or null to pause for one step.</param>
    public ScriptedClient(LoopNode node, Func<ScriptedClient, IEnumerable<string?>> script)
    {
        _node = node;
        _session = node.Connect();
        _commands = script(this).GetEnumerator();
    }

    /// <summary>The reply to the last command, with spaces for line ends.</summary>
    public string Reply { get; private set; } = "";

    /// <summary>Runs the clients for the given time. A message between nodes takes one millisecond.</summary>
    public static void Run(LoopCluster cluster, IReadOnlyList<ScriptedClient> clients, int milliseconds)
    {
        for (int elapsed = 0; elapsed < milliseconds; elapsed++)
        {
            foreach (ScriptedClient client in clients)
                client.Step();
            cluster.ElapseOneHop();
        }
    }

    private void Step()
    {
        if (_session.Outstanding > 0)
            return;
        Reply = Encoding.Latin1.GetString(_session.Output.Written).ReplaceLineEndings(" ").Trim();
        _session.Output.Clear();
        Reply.ShouldNotStartWith("-");
        if (!_commands.MoveNext() || _commands.Current is not { } command)
            return;
        using var bytes = new ByteWriter();
        bytes.Command(command.Split(' '));
        _node.ReceiveFrom(_session, bytes.Written);
    }
}
