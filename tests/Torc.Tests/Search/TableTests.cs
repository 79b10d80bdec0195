using System.Text;
using Torc.Base;
using Torc.Search.Tables;

namespace Torc.Tests.Search;

public sealed class TableTests
{
    [Fact]
    public void Number_sets_match_a_model_while_they_grow_and_shrink_to_empty()
    {
        var random = new SeededRandom(1);
        var sets = new NumberSets();
        SortedSet<int>[] models = [[], [], []];
        int[] bounds = [4, 400, 4000];
        for (int step = 0; step < 40_000; step++)
        {
            int set = random.Below(3), number = step % 7 == 0 ? step / 7 % bounds[set] : random.Below(bounds[set]);
            bool grows = step / 10_000 % 2 == 0;
            if (random.Chance(grows ? 0.9 : 0.05) && models[set].Add(number))
                sets.Add(set, number);
            else if (!grows && models[set].Count > 0
                && models[set].GetViewBetween(Math.Min(number, models[set].Max), int.MaxValue).Min is int member
                && models[set].Remove(member))
                sets.Remove(set, member);
            int from = random.Below(bounds[set]),
                next = models[set].Count == 0 || models[set].Max < from
                ? Paging.EndOfIds
                : models[set].GetViewBetween(from, int.MaxValue).Min;
            Assert.Equal((models[set].Count, next), (sets.Count(set), sets.Next(set, from)));
        }
        for (int set = 0; set < models.Length; set++)
            models[set].ToList().ForEach(member => sets.Remove(set, member));
        sets.Bytes.ShouldBe(0);
    }

    [Fact]
    public void Names_of_any_length_keep_their_ids_while_others_are_added_and_removed()
    {
        var random = new SeededRandom(2);
        var names = new NameTable(3);
        var model = new Dictionary<string, int>();
        for (int step = 0; step < 20_000; step++)
        {
            int which = random.Below(4000);
            string name = which == 0 ? "" : $"{which}".PadRight(which % 50 == 0 ? which * 5 : which % 200);
            byte[] bytes = Encoding.UTF8.GetBytes(name);
            Assert.Equal(model.GetValueOrDefault(name, -1), names.Find(bytes));
            if (random.Chance(0.6))
                model[name] = names.FindOrAdd(bytes, out _);
            else if (model.Remove(name, out int number))
                names.Remove(number);
        }
        model.All(pair => Encoding.UTF8.GetString(names[pair.Value]) == pair.Key).ShouldBeTrue();
        names.IdLimit.ShouldBeLessThan(3000);
        model.Values.ToList().ForEach(names.Remove);
        names.Bytes.ShouldBe(0);
    }

    [Fact]
    public void The_next_bit_is_found_across_words_and_pages()
    {
        int[] members = [0, 63, 64, 65_535, 65_536, 1_000_000];
        var bits = new BitSet();
        Array.ForEach(members, member => bits.Add(member));
        members.Select(member => bits.Next(member + 1)).ShouldBe([.. members[1..], Paging.EndOfIds]);
    }
}
