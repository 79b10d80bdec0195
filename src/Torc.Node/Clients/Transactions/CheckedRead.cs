// Runs a read-only plan on the store, and finds out whether its reads were a snapshot. It reads each key's version
// before the plan first uses the key, and again after the plan has ended. If no version has changed, all keys had the
// values that the plan saw at the moment when it ended. A quorum read waits for a key that a prepared write batch has
// locked, so no transaction was half visible at that moment.

using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;

namespace Torc.Node.Clients.Transactions;

internal enum CheckedReadPhase
{
    Reading,

    /// <summary>The plan has ended, and the versions are being read again.</summary>
    Checking,

    /// <summary>The reply is that of a snapshot, or the error of a failed read.</summary>
    Done,

    KeyChanged,
}

internal sealed class CheckedRead : ISubrequestSink, IDisposable
{
    private readonly PlanContext _outer, _plan;
    private readonly Dictionary<byte[], ReadKey> _byName = new(BytesComparer.Instance);
    private readonly List<ReadKey> _read = []; // the keys whose first version is known

    // The requests in flight, by the outer plan's part number.
    private readonly Dictionary<int, ReadKey> _versionReads = [];
    private readonly Dictionary<int, int> _planParts = [];
    private int _nextToCheck;

    public CheckedRead(PlanContext outer)
    {
        _outer = outer;
        _plan = new PlanContext(outer.Session, outer.Call, outer.Call.Spec.MakePlan!(), this);
        _plan.Plan.Start(_plan);
        Check.That(!_plan.Finished); // or no reply would continue the outer plan
    }

    public CheckedReadPhase Phase { get; private set; }

    public ReadOnlySpan<byte> Reply => _plan.Reply.Written;

    /// <summary>Requests the version of a key, for <see cref="IsUnchanged"/>, and returns the part number.</summary>
    public static int AskForVersion(PlanContext context, ReadOnlySpan<byte> key)
    {
        Request request = context.NewRequest(InternalCommands.ReadMetadata);
        request.Arguments.Add(key);
        if (context.Session.View.Map!.Level >= ClusterLevel.MissingKeyVersions)
            request.Arguments.Add("absence"u8);
        return context.Issue(request);
    }

    /// <summary>A missing key has changed if it has a new tombstone, but not if its old one was collected.</summary>
    public static bool IsUnchanged(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after) =>
        before[0] == '$' && after[0] == '$'
            ? Absence.Decode(ReplyReader.BulkOf(after)).LastWrite <= Absence.Decode(ReplyReader.BulkOf(before)).Newest
            : before.SequenceEqual(after);

    public void Take(Request part)
    {
        byte[] name = part.Key.ToArray();
        if (!_byName.TryGetValue(name, out ReadKey? key))
        {
            _byName.Add(name, key = new ReadKey(name));
            ReadVersion(key);
        }
        if (key.Version is null)
            key.Waiting.Add(part);
        else
            Send(part);
    }

    /// <summary>Takes a reply to any request of the outer plan, and ignores those of its earlier attempts.</summary>
    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (_planParts.Remove(part, out int planPart))
            OnPlanReply(planPart, reply);
        else if (_versionReads.Remove(part, out ReadKey? key))
            OnVersion(key, reply);
    }

    public void Dispose()
    {
        foreach (ReadKey key in _byName.Values)
            key.Waiting.ForEach(Session.Return);
        _plan.Reply.Dispose();
    }

    private void Send(Request part)
    {
        int planPart = part.Part;
        _planParts.Add(_outer.Send(part), planPart);
    }

    private void ReadVersion(ReadKey key) => _versionReads.Add(AskForVersion(_outer, key.Name), key);

    private void OnPlanReply(int part, ReadOnlySpan<byte> reply)
    {
        _plan.OnRequestAnswered();
        _plan.Plan.OnReply(_plan, part, reply);
        if (!_plan.Finished)
            return;
        // A plan that ends early leaves requests in flight.
        _planParts.Clear();
        _versionReads.Clear();
        bool hasFailed = ReplyReader.IsError(Reply) && ErrorKinds.IsStoreFailure(ReplyReader.ErrorText(Reply));
        Phase = hasFailed ? CheckedReadPhase.Done : CheckedReadPhase.Checking;
        if (!hasFailed)
            CheckMore();
    }

    private void OnVersion(ReadKey key, ReadOnlySpan<byte> reply)
    {
        if (ReplyReader.IsError(reply))
        {
            _plan.Reply.Clear();
            _plan.Reply.Write(reply);
            Phase = CheckedReadPhase.Done;
        }
        else if (Phase == CheckedReadPhase.Reading)
        {
            key.Version = reply.ToArray();
            _read.Add(key);
            key.Waiting.ForEach(Send);
            key.Waiting.Clear();
        }
        else if (IsUnchanged(key.Version, reply))
        {
            CheckMore();
        }
        else
        {
            Phase = CheckedReadPhase.KeyChanged;
        }
    }

    private void CheckMore()
    {
        while (_nextToCheck < _read.Count && _versionReads.Count < PartsPlan.PartsOutstandingMax)
            ReadVersion(_read[_nextToCheck++]);
        if (_versionReads.Count == 0)
            Phase = CheckedReadPhase.Done;
    }

    private sealed class ReadKey(byte[] name)
    {
        public byte[] Name => name;

        /// <summary>The first reply to <see cref="InternalCommands.ReadMetadata"/>, or null until it arrives.</summary>
        public byte[]? Version { get; set; }

        /// <summary>The plan's requests that wait for that reply.</summary>
        public List<Request> Waiting { get; } = [];
    }
}
