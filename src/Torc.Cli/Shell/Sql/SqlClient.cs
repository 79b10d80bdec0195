using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell.Sql;

/// <summary>
/// Sends SQL statements to one node. A second connection polls the progress of a long statement, and cancels it on
/// Ctrl-C.
/// </summary>
internal sealed partial class SqlClient : IDisposable
{
    private const int PollMs = 100, PollsBeforeProgress = 10;
    private const string ClearLine = "\r\x1b[K";

    private readonly SessionState _session;
    private readonly ServerLink _link, _control;
    private readonly TextWriter? _progress;
    private long _id;
    private int _interrupts;

    /// <param name="progress">The terminal on which to show progress, or null to show none.</param>
    internal SqlClient(ShellOptions options, TextWriter? progress)
    {
        var at = new HostAndPort(options.Host, options.Port);
        _session = new SessionState(options);
        _link = new ServerLink(at, _session, Refuse);
        _control = new ServerLink(at, new SessionState(_session), Refuse);
        _progress = progress;
    }

    internal HostAndPort Address => _link.Address;

    internal bool IsConnected => _link.IsConnected;

    internal bool IsInTransaction => _session.IsInTransaction;

    /// <summary>Whether Ctrl-C has been pressed since the last statement began.</summary>
    internal bool IsInterrupted => Volatile.Read(ref _interrupts) > 0;

    internal void Connect()
    {
        _link.Connect();
        _id = Call(_link, "CLIENT", "ID").Integer;
    }

    /// <summary>
    /// Runs a statement. Never reconnects, because a new connection would lack the open transaction and the session's
    /// settings.
    /// </summary>
    internal RespValue Run(string statement, params string[] parameters)
    {
        if (!IsConnected)
            throw new NoConnectionException($"the connection to {Address} has ended, and the statement was not sent");
        _interrupts = 0;
        using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnInterrupt);
        Task<RespValue> call = Task.Run(() => Call(_link, ["TORC.SQL", statement, .. parameters]));
        Watch(call);
        RespValue reply = call.GetAwaiter().GetResult();
        if (reply["done"]?.Text is "BEGIN" or "START TRANSACTION")
            _session.IsInTransaction = true;
        else if (EndOfTransaction().IsMatch(statement))
            _session.IsInTransaction = false;
        return reply;
    }

    public void Dispose()
    {
        _link.Close();
        _control.Close();
    }

    /// <summary>
    /// Aborts the connection if its setup fails, so that a failed login cannot run statements as another user.
    /// </summary>
    private static void Refuse(string refusal) => throw new NoConnectionException(refusal.TrimEnd('.'));

    private static RespValue Call(ServerLink link, params string[] words)
    {
        using var command = new CommandBuffer();
        foreach (string word in words)
            command.Add(Encoding.UTF8.GetBytes(word));
        return link.Call(command, static _ => { });
    }

    [GeneratedRegex(@"^(commit|end|rollback|abort)(\s+(work|transaction))?\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex EndOfTransaction();

    /// <summary>
    /// Counts a Ctrl-C. The second one closes the connections instead of waiting for the cancellation.
    /// </summary>
    private void OnInterrupt(PosixSignalContext context)
    {
        context.Cancel = true;
        if (Interlocked.Increment(ref _interrupts) > 1)
            Dispose();
    }

    private void Watch(Task call)
    {
        bool isCanceling = false, showsProgress = _progress is not null;
        int polls = 0;
        while (Task.WaitAny([call], PollMs) < 0)
        {
            if (IsInterrupted && !isCanceling)
                isCanceling = TryCancel();
            if (++polls >= PollsBeforeProgress && showsProgress)
                showsProgress = TryShowProgress();
        }
        if (polls >= PollsBeforeProgress)
            _progress?.Write(ClearLine);
    }

    /// <summary>
    /// Cancels the running statement. Returns false if it has not started yet. If the user may not run CLIENT UNBLOCK,
    /// cancels the statement by closing the connection.
    /// </summary>
    private bool TryCancel()
    {
        if (_id != 0 && CallControl("CLIENT", "UNBLOCK", $"{_id}", "ERROR") is { } reply)
            return reply.Integer == 1;
        _link.Close();
        return true;
    }

    private bool TryShowProgress()
    {
        RespValue? running = CallControl("TORC.QUERIES");
        if (running?.Items.FirstOrDefault(query => query["client"]?.Integer == _id) is { } own)
            _progress?.Write($"{ClearLine}{own["elapsed_ms"]?.Integer / 1000.0:F1} s, {own["rows_read"]?.Integer:N0} rows read");
        return running is not null;
    }

    /// <summary>Runs a command on the second connection. Returns null on an error reply or an I/O failure.</summary>
    private RespValue? CallControl(params string[] words)
    {
        try
        {
            return Call(_control, words) is { IsError: false } reply ? reply : null;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
