using Torc.Base;
using Torc.Core.Replication;

namespace Torc.Tests.Core.Replication;

public sealed class ReplicaSetTests
{
    [Fact]
    public void Behaves_like_a_set()
    {
        for (ulong seed = 0; seed < 200; seed++)
        {
            var random = new SeededRandom(seed);
            (ReplicaSet left, SortedSet<int> leftModel) = RandomSet(random);
            (ReplicaSet right, SortedSet<int> rightModel) = RandomSet(random);
            Members(left).ShouldBe(leftModel);
            left.Count.ShouldBe(leftModel.Count);
            left.First.ShouldBe(leftModel.Count == 0 ? -1 : leftModel.Min);
            Members(left.Or(right)).ShouldBe(leftModel.Union(rightModel).Order());
            Members(left.And(right)).ShouldBe(leftModel.Intersect(rightModel).Order());
            Members(left.Except(right)).ShouldBe(leftModel.Except(rightModel).Order());
            for (int replica = 0; replica < ReplicaSet.ReplicasMax; replica++)
                left.Contains(replica).ShouldBe(leftModel.Contains(replica));
        }
    }

    [Fact]
    public void A_set_holds_at_most_sixteen_replicas()
    {
        ReplicaSet.FirstN(16).Count.ShouldBe(16);
        ReplicaSet.FirstN(16).Contains(16).ShouldBeFalse();
        ReplicaSet.FirstN(16).Contains(-1).ShouldBeFalse();
        Should.Throw<InvariantException>(() => ReplicaSet.Empty.With(16));
    }

    private static List<int> Members(ReplicaSet set)
    {
        var members = new List<int>();
        foreach (int replica in set)
            members.Add(replica);
        return members;
    }

    private static (ReplicaSet, SortedSet<int>) RandomSet(SeededRandom random)
    {
        ReplicaSet set = ReplicaSet.Empty;
        var model = new SortedSet<int>();
        for (int count = random.Below(30); count > 0; count--)
        {
            int replica = random.Below(ReplicaSet.ReplicasMax);
            bool isAdded = random.Chance(0.7);
            set = isAdded ? set.With(replica) : set.Without(replica);
            if (isAdded)
                model.Add(replica);
            else
                model.Remove(replica);
        }
        return (set, model);
    }
}
