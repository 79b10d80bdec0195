using System.Text;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;

namespace Torc.Tests.Node.Clients.Sessions;

/// <summary>A connection's commands keep their order when the cluster changes while they are in flight.</summary>
public sealed class KeyOrderTests
{
    private const int Self = 0, Peer = 1;

    private readonly Queue<Request> _commands = new();
    private readonly KeyOrder _order;
    private int _coordinator = Self;

    public KeyOrderTests() => _order = new KeyOrder(_commands, _ => _coordinator, static () => true, static _ => false);

    [Theory]
    [InlineData(CommandKind.Read, Self)]
    [InlineData(CommandKind.Write, Peer)]
    public void A_request_waits_for_a_write_that_began_before_a_node_joined(CommandKind kind, int coordinator)
    {
        Request write = Queued(CommandKind.Write, "a");
        _order.AdmitStandalone(write, Self).ShouldBeTrue();
        _coordinator = coordinator;

        Request later = Queued(kind, "a");
        _order.Admit(later).ShouldBeFalse();
        _order.Admit(Queued(kind, "b")).ShouldBeTrue();

        ReleasedBy(write).ShouldBe([later]);
    }

    [Fact]
    public void A_request_waits_for_an_earlier_request_that_was_forwarded_to_a_node_that_has_left()
    {
        Request first = Queued(CommandKind.Write, "other");
        _order.AdmitStandalone(first, Self).ShouldBeTrue();
        _coordinator = Peer;
        Request forwarded = Queued(CommandKind.Write, "a");
        _order.Admit(forwarded).ShouldBeTrue();
        _coordinator = Self;

        Request later = Queued(CommandKind.Write, "a");
        _order.AdmitStandalone(later, Self).ShouldBeFalse();

        ReleasedBy(forwarded).ShouldBe([later]);
    }

    [Fact]
    public void A_request_waits_for_a_forwarded_request_even_on_the_standalone_fast_path()
    {
        Request answered = Queued(CommandKind.Write, "other");
        _order.AdmitStandalone(answered, Self).ShouldBeTrue();
        ReleasedBy(answered).ShouldBeEmpty();
        _coordinator = Peer;
        _order.Admit(Queued(CommandKind.Write, "a")).ShouldBeTrue();
        _coordinator = Self;

        _order.AdmitStandalone(Queued(CommandKind.Write, "a"), Self).ShouldBeFalse();
    }

    [Fact]
    public void A_write_that_a_conflict_policy_turned_into_an_update_does_not_affect_later_requests()
    {
        Request converted = Queued(CommandKind.Write, "a");
        _order.Admit(converted).ShouldBeTrue();
        converted.Kind = CommandKind.ReadModifyWrite;
        ReleasedBy(converted).ShouldBeEmpty();

        _order.Admit(Queued(CommandKind.ReadModifyWrite, "b")).ShouldBeTrue();

        _order.Admit(Queued(CommandKind.Write, "b")).ShouldBeFalse();
    }

    private Request Queued(CommandKind kind, string key)
    {
        var request = new Request { Kind = kind };
        request.Arguments.Add("command"u8);
        request.Arguments.Add(Encoding.ASCII.GetBytes(key));
        request.RouteToPartition(0, keyIndex: 1);
        _commands.Enqueue(request);
        return request;
    }

    private List<Request> ReleasedBy(Request answered)
    {
        List<Request> ready = [];
        _order.Release(answered, ready);
        return ready;
    }
}
