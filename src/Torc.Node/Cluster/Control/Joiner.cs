using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Runs on a node that is not a member yet. It asks members to admit the node (<see cref="Admissions"/> is their side),
/// and examines their cluster maps until one lists the node.
/// </summary>
internal sealed class Joiner(FormationSettings settings)
{
    /// <summary>The newest map that it was shown, or null.</summary>
    public ClusterMap? SeenMap { get; private set; }

    /// <summary>Why it is not let in, as far as it was told; empty while it only waits.</summary>
    public string Problem { get; private set; } = "";

    private bool CanJoin => SeenMap is null || settings.FindPartitionProblem(SeenMap) is null;

    /// <summary>Not while it is no use: an operator would let in what cannot become a member.</summary>
    public void Ask(NodeInfo self, PeerBuffer to)
    {
        if (CanJoin)
            new JoinRequest(SeenMap?.Epoch ?? 0, self).Write(to);
    }

    /// <summary>A member's greeting, when it shows a map by which this node could be a member.</summary>
    public Greeting? OnGreeting(ushort from, in PeerMessage message, Outbox outbox)
    {
        if (!Greeting.TryDecode(message.Body, out Greeting? greeting) || greeting.Map is not { } map)
            return null;
        if (SeenMap is null || map.Epoch > SeenMap.Epoch)
            SeenMap = map;
        if (settings.FindPartitionProblem(map) is not { } problem)
            return greeting;
        SetProblem(problem, from, outbox);
        return null;
    }

    public void OnAnswer(ushort from, in PeerMessage message, Outbox outbox)
    {
        if (JoinAnswer.TryRead(message.Body, out JoinAnswer? answer) && CanJoin)
            SetProblem(answer.Status == JoinStatus.Refused ? answer.Reason : "", from, outbox);
    }

    private void SetProblem(string problem, ushort from, Outbox outbox)
    {
        if (problem.Length > 0 && problem != Problem)
            outbox.Events.Add(new NodeEvent(NodeEventKind.PeerRefused, Node: from, Detail: $"this node cannot join: {problem}"));
        Problem = problem;
    }
}
