using Torc.Base;
using Torc.Commands;
using Torc.Core.Scaling;
using Torc.Protocols.Resp;
using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Autoscaling;

/// <summary>
/// A <see cref="LoadedCluster"/> with autoscaling. Its nodes measure their load, and this class acts as the provisioner
/// that starts and retires machines.
/// </summary>
internal sealed class ScaledCluster : IProvisioner, IDisposable
{
    private const long AnswerMicrosMax = 120_000_000;
    private readonly Dictionary<string, List<string>> _orders = new(StringComparer.Ordinal);
    private readonly long _measureMicros;

    public ScaledCluster(RunSettings settings, ProcessorCosts costs, ulong seed)
    {
        _measureMicros = 2 * settings.Node.HeartbeatIntervalMs * Instant.MicrosPerMs;
        Cluster = new LoadedCluster(settings, costs, seed, Prepare);
    }

    public LoadedCluster Cluster { get; }

    public string Name => "simulated";

    /// <summary>The delay between the autoscaler's request for machines and their start.</summary>
    public long ProvisioningMicros { get; init; }

    /// <summary>The autoscaler's state in the newest cluster map.</summary>
    public ScalingState State => ScalingState.Of(Cluster.Map);

    /// <summary>
    /// Sends TORC.AUTOSCALE with these arguments to the last running member, and runs the simulation until the reply
    /// arrives.
    /// </summary>
    public RespValue Autoscale(params string[] arguments) => Call(["TORC.AUTOSCALE", .. arguments]);

    public RespValue Call(params string[] command)
    {
        var connection = new LoadConnection(Cluster.Callers, Cluster.Machines.Members.Last(static machine => machine.Host is not null).Id);
        RespValue? reply = null;
        Check.That(Cluster.RunUntil(() => connection.IsConnected, AnswerMicrosMax));
        connection.Send(command, answer => reply = answer);
        Check.That(Cluster.RunUntil(() => reply is not null, AnswerMicrosMax));
        connection.Close();
        return reply!;
    }

    public void Begin(ProvisionerCall call) => Cluster.Queue.After(call.NodesToAdd > 0 ? ProvisioningMicros : 0, ClusterContext.Label(0), () =>
    {
        foreach (SimulatedMachine machine in call.AddressesToRemove.Select(address => Cluster.Machines.All[SimulatedMachine.IdOf(address)]))
        {
            Check.That(!Cluster.Machines.IsMember(machine));
            Cluster.Machines.Retire(machine);
        }
        List<string> started = call.NodesToAdd == 0 ? [] : _orders.GetValueOrDefault(call.OrderId) ?? (_orders[call.OrderId] = []);
        while (started.Count < call.NodesToAdd)
            started.Add(SimulatedMachine.AddressOf(Cluster.AddMachine().Id));
        call.Succeed(started);
    });

    public void Dispose() => Cluster.Dispose();

    private void Prepare(NodeHost host)
    {
        host.Node.Autoscaler.Provisioner = this;
        Measure(host);
    }

    private void Measure(NodeHost host)
    {
        host.Node.Loads.Measure(new NodeLoad(), host.Processor!.BusyMicros, processors: 1, host.Now);
        host.After(_measureMicros, () => Measure(host));
    }
}
