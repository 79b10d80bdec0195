using System.Text;
using Torc.Core.Maps;

namespace Torc.Tests.Core.Placement;

public sealed class SlotsTests
{
    [Theory]
    [InlineData("123456789", 12739)]
    [InlineData("foo", 12182)]
    [InlineData("bar", 5061)]
    [InlineData("", 0)]
    public void Slots_match_Redis_Cluster(string key, int slot) => Of(key).ShouldBe(slot);

    [Theory]
    [InlineData("{user1000}.following", "user1000")]
    [InlineData("foo{bar}{zap}", "bar")]
    [InlineData("foo{{bar}}zap", "{bar")]
    [InlineData("}{x}", "x")]
    public void A_slot_depends_only_on_the_hash_tag(string key, string tag) => Of(key).ShouldBe(Of(tag));

    [Theory]
    [InlineData("a{b", 13340)]
    [InlineData("foo{}{bar}", 8363)]
    [InlineData("a}b{", 6027)]
    public void A_key_without_a_valid_hash_tag_is_hashed_whole(string key, int slot) => Of(key).ShouldBe(slot);

    private static int Of(string key) => Slots.Of(Encoding.ASCII.GetBytes(key));
}
