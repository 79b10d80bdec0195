// Counts the memory of one connection for the ClientBudget: its commands until they are answered, the replies that its
// reads are expected to bring, and the output that the client has not read.
//
// A command that arrives in pieces is admitted once, with the length that it announces, and is then read to its end.
// Otherwise the budget could fill up with commands of which none can be completed.

using Torc.Node.Clients.Sessions;
using Torc.Platform.Sockets;

namespace Torc.Hosting.Clients;

/// <summary>Must be used under the connection's lock, except for <see cref="OutputBytesMax"/>.</summary>
internal sealed class ClientAccount(ClientBudget budget, Session session, PipeSender sender, Action refresh)
{
    /// <summary>A connection that uses less memory than this is not charged, and never waits.</summary>
    internal const int UnchargedBytesMax = 64 << 10;

    /// <summary>
    /// A connection that has sent this many commands without a read is not expected to read large values.
    /// </summary>
    private const int CommandsToAssumeSmallReplies = 8;

    /// <summary>
    /// A value in flight is in memory several times: as read from disk, as a row, and as a command or reply.
    /// </summary>
    private const int Copies = 3;

    /// <summary>
    /// Memory that only the client can release (unread output and a partly sent command) is charged up to the budget
    /// divided by this number, so that one slow client cannot exhaust the budget.
    /// </summary>
    private const int ClientPacedDivisor = 4;

    private readonly ClientBudget.Charge _charge = new(refresh);
    private readonly Queue<(long LastCommand, long Bytes)> _unanswered = new();
    private long _unansweredBytes;
    private long _partialBytes;
    private long _commandsAccepted;
    private long _admittedCommand; // The sequence number of the partly received command that was admitted.
    private long _chargedBytes;
    private bool _hasAdmission; // The next input has already been admitted.

    private bool IsWithinAdmittedCommand => _partialBytes > 0 && _admittedCommand == session.CommandsAccepted + 1;

    /// <summary>The expected size of a read's reply: that of recent replies, or a guess before the first.</summary>
    private long ReplyBytesExpected => session.ReadReplyBytes
        ?? (session.CommandsAccepted - session.Outstanding < CommandsToAssumeSmallReplies ? budget.LargeValueBytes : 0);

    private long PartialCommandBytes => Copies * (_partialBytes + session.InputBytesToCome);

    private long ClientPacedBytes => sender.UnsentBytes + (IsWithinAdmittedCommand ? PartialCommandBytes : 0);

    /// <summary>
    /// The expected size of the replies to reads in flight. A blocked read, such as XREAD BLOCK, is not counted.
    /// </summary>
    private long ExpectedBytes => session.IsBlocked ? 0 : session.ReadsInFlight * ReplyBytesExpected;

    private long HeldBytes => (Copies * (_unansweredBytes + ExpectedBytes))
        + session.BufferedReplyBytes + Math.Min(ClientPacedBytes, budget.BytesMax / ClientPacedDivisor);

    /// <summary>The memory that taking the next input is expected to need.</summary>
    private long NextBytes => Math.Max(Copies * ReplyBytesExpected, PartialCommandBytes);

    /// <summary>How much output may gather for a client that writes all its commands before it reads.</summary>
    internal long OutputBytesMax => 2 * budget.BytesMax;

    /// <summary>Whether the connection may take input now. Otherwise call <see cref="Wait"/>.</summary>
    internal bool TryAdmit()
    {
        if (_hasAdmission || IsWithinAdmittedCommand)
            return true;
        if (_chargedBytes > 0)
            Update();
        if (_chargedBytes + NextBytes < UnchargedBytesMax)
            return true;
        if (!budget.TryAdmit(_charge, Math.Max(UnchargedBytesMax, NextBytes)))
            return false;
        _hasAdmission = true;
        return true;
    }

    /// <summary>Queues the connection. It may take input after <paramref name="wake"/> has been called.</summary>
    internal void Wait(Action wake)
    {
        _hasAdmission = true;
        budget.Wait(_charge, Math.Max(UnchargedBytesMax, NextBytes), wake);
    }

    /// <summary>Records that the session has consumed input.</summary>
    internal void OnInput(long bytes)
    {
        long partialBytes = session.PartialCommand.Held;
        long completedBytes = bytes + _partialBytes - partialBytes;
        bool usedAdmission = _hasAdmission;
        _hasAdmission = false;
        if (usedAdmission && _partialBytes > 0)
            _admittedCommand = _commandsAccepted + 1;
        if (session.CommandsAccepted > _commandsAccepted)
        {
            if (_partialBytes >= UnchargedBytesMax)
                budget.LargeValueBytes = (int)_partialBytes;
            _unanswered.Enqueue((session.CommandsAccepted, completedBytes));
            _unansweredBytes += completedBytes;
        }
        _commandsAccepted = session.CommandsAccepted;
        _partialBytes = partialBytes;
        Update(usedAdmission);
    }

    /// <summary>Reports the connection's current memory use to the budget.</summary>
    internal void Update(bool usedAdmission = false)
    {
        long answered = session.CommandsAccepted - session.Outstanding;
        while (_unanswered.TryPeek(out (long LastCommand, long Bytes) oldest) && oldest.LastCommand <= answered)
            _unansweredBytes -= _unanswered.Dequeue().Bytes;
        long bytes = HeldBytes is >= UnchargedBytesMax and long held ? held : 0;
        if (bytes == _chargedBytes && !usedAdmission)
            return;
        if (session.ReadReplyBytes is >= UnchargedBytesMax and int replyBytes)
            budget.LargeValueBytes = replyBytes;
        _chargedBytes = bytes;
        budget.Update(_charge, bytes, usedAdmission);
    }

    internal void Close() => budget.Close(_charge);
}
