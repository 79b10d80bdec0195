using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// The internal command <c>torc.job task [command…]</c>, which carries a <see cref="TaskRequest"/> (one shard's share
/// of a distributed query) to that shard and returns a <see cref="TaskReply"/>.
/// </summary>
internal static class TaskCommand
{
    public const string Name = "torc.job";

    public const string MalformedError =
        "ERR another node sent a malformed part of the query; check that all nodes run the same version";

    /// <summary>Where the client's command begins among the arguments.</summary>
    public const int CommandAt = 2;

    public static CommandSpec Spec => new()
    {
        Name = Name,
        Arity = -2,
        Kind = CommandKind.ShardTask,
        Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
        Summary = "A shard's part of a command that gathers from all partitions.",
    };

    /// <summary>
    /// Issues a request that is answered after the shard has served other clients. A plan (a multi-step command) uses
    /// it to yield between the steps of a long computation.
    /// </summary>
    /// <param name="context">The context of the plan that yields.</param>
    /// <param name="backgroundWork">
    /// Optional work to run on another thread during the pause. The plan may end before the work does.
    /// </param>
    public static int Pause(PlanContext context, Action? backgroundWork = null) =>
        Issue(context, new TaskRequest(TaskPurpose.Pause, context.Session.View.Self, [0]), backgroundWork);

    public static int Issue(
        PlanContext context, in TaskRequest task, Action? backgroundWork = null, byte[][]? addedArguments = null)
    {
        Request request = context.NewRequest(Name);
        request.BackgroundWork = backgroundWork;
        using var bytes = new ByteWriter();
        task.Write(bytes);
        request.Arguments.Add(bytes.Written);
        // TaskPurpose lists the tasks that work on rows first, and only those need the client's command. The rest,
        // starting with the replica placement check, are control messages.
        if (task.Purpose < TaskPurpose.ConfirmReplicaSets)
        {
            for (int index = 0; index < context.Arguments.Count; index++)
                request.Arguments.Add(context.Arguments[index]);
            foreach (byte[] argument in addedArguments ?? [])
                request.Arguments.Add(argument);
        }
        return context.IssueToPartition(request, task.Partitions[0]);
    }
}
