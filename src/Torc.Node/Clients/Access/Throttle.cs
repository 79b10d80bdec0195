// Enforces a user's RateLimits on one connection. Connections of users without limits have no Throttle.
//
// - A transaction is checked once, at EXEC, and charged as a whole. If its commands were checked as they are queued, a
//   transaction with more commands than the limit could never run.
// - Commands such as SELECT and AUTH are never refused, because they decide what the commands after them mean. Neither
//   are administrative commands, so an administrator can always undo a limit.
// - MIGRATE and SYNC work through an internal connection. Its commands count toward the limits but are never refused,
//   because a refusal would stop the transfer halfway.
// - Refusing a command costs almost as much as running it. So commands over the limit have a rate of their own, beyond
//   which the connection pauses and its input waits in the socket.

using System.Globalization;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

internal sealed class Throttle
{
    /// <summary>
    /// How many over-limit commands per second a user may send to a node before the user's connections pause.
    /// </summary>
    public const int ExcessPerSecond = 200;

    /// <summary>A command over the limit counts once more for each multiple of this size.</summary>
    private const int BytesPerExcessCommand = 16 << 10;

    private readonly User _user;
    private readonly UserUsage _usage;
    private readonly bool _onlyCharges;
    private long _pausedUntilMicros;

    public Throttle(User user, UserUsage usage, bool onlyCharges)
    {
        _user = user;
        _usage = usage;
        _onlyCharges = onlyCharges;
        usage.UpdateLimits(user.Limits);
    }

    /// <summary>Remains true until a call of <see cref="UpdatePause"/> finds that the pause is over.</summary>
    public bool IsPaused => _pausedUntilMicros != 0;

    public bool IsFor(User user) => ReferenceEquals(user, _user);

    /// <summary>Returns the remaining length of the pause in microseconds.</summary>
    public long UpdatePause(Instant now)
    {
        if (_pausedUntilMicros <= now.MonotonicMicros)
            _pausedUntilMicros = 0;
        return IsPaused ? _pausedUntilMicros - now.MonotonicMicros : 0;
    }

    /// <summary>Charges a valid command, or writes the error and returns false.</summary>
    public bool TryAdmit(Request request, MultiQueue? transaction, Instant now, ByteWriter reply)
    {
        bool isChargedLater = transaction is null
            ? request.Spec.Has(CommandTraits.OpensTransaction)
            : !transaction.IsFailed && !MultiQueue.RunsAtOnce(request.Spec);
        if (isChargedLater || TryCharge(request, transaction, now) || !MayRefuse(request))
            return true;
        long commandsWait = _usage.CommandTokens.WaitMicros(now);
        long bytesWait = _usage.ByteTokens.WaitMicros(now);
        bool byCommands = _user.Limits.Commands > 0 && commandsWait >= bytesWait;
        _usage.CountThrottled(byCommands);
        (long limit, string unit) = byCommands ? (_user.Limits.Commands, "commands") : (_user.Limits.Bytes, "bytes");
        long waitMs = 1 + (Math.Max(commandsWait, bytesWait) / Instant.MicrosPerMs);
        reply.Error(string.Create(CultureInfo.InvariantCulture,
            $"THROTTLED user '{Login.Truncate(AclStrings.Bytes(_user.Name))}' has exceeded its limit of {limit} {unit} "
            + $"per second on this node; try again in {waitMs} ms"));
        return false;
    }

    /// <summary>Charges a command if the user is within its limits, and otherwise counts it toward a pause.</summary>
    public bool TryCharge(Request request, MultiQueue? transaction, Instant now)
    {
        long commands = 1;
        long bytes = request.Arguments.ArgumentBytes;
        if (transaction is not null && request.Spec is { } spec && MultiQueue.RunsAtOnce(spec))
        {
            commands += 1 + transaction.Commands.Count;
            bytes += transaction.ArgumentBytes;
        }
        if (_onlyCharges || (_usage.CommandTokens.WaitMicros(now) == 0 && _usage.ByteTokens.WaitMicros(now) == 0))
        {
            _usage.ChargeCommands(commands, _user.Limits, now);
            ChargeBytes(bytes, now);
            return true;
        }
        _usage.ExcessTokens.Take(commands + (bytes / BytesPerExcessCommand), ExcessPerSecond, now);
        if (_usage.ExcessTokens.WaitMicros(now) is > 0 and long micros)
            _pausedUntilMicros = now.MonotonicMicros + micros;
        return false;
    }

    public void ChargeBytes(long bytes, Instant now) => _usage.ChargeBytes(bytes, _user.Limits, now);

    /// <summary>
    /// Whether a command may be refused. Commands with the Loading flag, such as INFO, are exempt because client
    /// libraries send them while connecting.
    /// </summary>
    private static bool MayRefuse(Request request) => request.Kind switch
    {
        CommandKind.Session => false,
        // Among pub/sub commands, only those that publish a message are refused.
        CommandKind.Broker => request.Spec.WritesOrPublishes,
        _ => !request.Spec.Keys.IsNone || request.Spec.Has(CommandTraits.RunsTransaction)
            || !(request.Spec.Has(CommandFlags.Admin) || request.Spec.Has(CommandFlags.Loading)),
    };
}
