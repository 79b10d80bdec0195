using Torc.Base;
using Torc.Core.Replication;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Feeds;

/// <summary>
/// A client connection that retries commands on random nodes until they get a reply other than a transient error.
/// </summary>
internal sealed class FeedCaller(
    CallerContext context, int client, SeededRandom random, ConsistencyLevel level = ConsistencyLevel.Quorum)
{
    public const long TimeoutMicros = 2_500_000, RetryMicros = 60_000;

    private const int FirstClient = 3_200;

    private readonly Caller _caller = new(context, FirstClient + client, random) { Level = level };

    /// <summary>The attempts that have failed, each of which may have had an effect.</summary>
    public int Failures { get; private set; }

    public string LastFailure { get; private set; } = "none";

    public bool IsStopped { get; set; }

    public static string CodeOf(RespValue reply) => reply.IsError ? reply.Text.Split(' ')[0] : "";

    /// <summary>A field of a map, which RESP2 sends as an array.</summary>
    public static RespValue FieldOf(RespValue map, string name) =>
        map.Items.Chunk(2).Single(pair => pair[0].Text == name)[1];

    public void After(long micros, Action action) => _caller.After(micros, action);

    public void Call(string[] command, Action<RespValue> onReply) => CallAll([command], replies => onReply(replies[0]));

    public void CallAll(string[][] commands, Action<RespValue[]> onReplies)
    {
        if (!IsStopped)
            _caller.Connect(TimeoutMicros, () => _caller.Call(commands, TimeoutMicros, OnEnded));

        void OnEnded(RespValue[]? replies)
        {
            if (replies is not null && !replies.Any(IsTemporary))
            {
                onReplies(replies);
                return;
            }
            Failures++;
            LastFailure = $"{string.Join(' ', commands[0])}: {replies?.First(IsTemporary).Text ?? "no reply"}";
            _caller.Disconnect();
            After(RetryMicros, () => CallAll(commands, onReplies));
        }
    }

    private static bool IsTemporary(RespValue reply) =>
        CodeOf(reply) is "TIMEOUT" or "TRYAGAIN" || ReplyReading.IsRefusal(CodeOf(reply));
}
