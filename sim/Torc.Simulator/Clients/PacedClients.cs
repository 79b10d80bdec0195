using Torc.Base;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Clients;

/// <summary>
/// A workload whose clients each make one call at a time, and pause between calls, until they are stopped. A subclass
/// ends each call with <see cref="Pause"/>, or with <see cref="Reconnect"/> after a failure.
/// </summary>
internal abstract class PacedClients
{
    protected const long RetryMicros = 50_000;

    protected bool IsStopped { get; private set; }

    public void Stop() => IsStopped = true;

    /// <summary>Chooses a node and connects to it.</summary>
    protected abstract void Connect(Client client);

    protected abstract long NextPauseMicros(Client client);

    protected abstract void CallNext(Client client);

    protected void ConnectAfter(long micros, Client client) => Schedule(micros, client, Connect);

    protected void Reconnect(Client client)
    {
        client.Caller.Disconnect();
        ConnectAfter(RetryMicros, client);
    }

    protected void Pause(Client client) => Schedule(NextPauseMicros(client), client, CallNext);

    private void Schedule(long micros, Client client, Action<Client> step) => client.Caller.After(micros, () =>
    {
        if (!IsStopped)
            step(client);
    });

    protected sealed class Client(int number, Caller caller, SeededRandom random)
    {
        public int Number => number;

        public Caller Caller => caller;

        public SeededRandom Random => random;

        /// <summary>The node that the workload has chosen for the client, if it chooses nodes itself.</summary>
        public SimulatedMachine Machine { get; set; } = null!;
    }
}
