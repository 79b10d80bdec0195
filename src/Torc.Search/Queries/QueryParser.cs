using System.Text;
using Torc.Search.Definitions;
using Torc.Search.Words;

namespace Torc.Search.Queries;

/// <summary>
/// A recursive-descent parser for the Redis query language. The grammar of dialect 2 is:
/// <code>
/// query    union [=> [KNN …] [=> {attributes}]]
/// union    all (| all)*
/// all      unary+
/// unary    -unary, ~unary, or atom [=> {$name: value; …}]
/// atom     (union), *, word, "phrase", $parameter, ismissing(@field), @text|text:unary,
///          @tag:{tag | …}, @number:[from to], @number >= n, @point:[lon lat radius unit], @vector:[VECTOR_RANGE radius $vector]
/// </code>
/// A stop word parses to null instead of a clause. Dialect 1 has the same atoms but different precedence: adjacent
/// plain words bind most tightly, then <c>|</c>, then <c>@text:</c>, then the intersection, and finally <c>-</c> and
/// <c>~</c>.
/// </summary>
internal sealed class QueryParser
{
    public const int DepthMax = 64;

    private readonly IndexDefinition _definition;
    private readonly QueryOptions _options;
    private readonly QueryScanner _scanner;
    private readonly TermReader _terms;
    private readonly VectorReader _vectors;
    private int _depth;

    /// <summary>The fields of the enclosing <c>@field:</c> modifier, or null outside of one.</summary>
    private Field[]? _scopeFields;

    public QueryParser(IndexDefinition definition, ReadOnlySpan<byte> text, QueryOptions options)
    {
        if (text.Length > QueryScanner.BytesMax)
            throw QueryScanner.TooLong();
        if (options.Language == Language.Chinese && !definition.SplitsIdeographs)
            throw new SearchException("ERR LANGUAGE chinese requires an index that was created with LANGUAGE chinese");
        (_definition, _options, _scanner) = (definition, options, new QueryScanner(text.ToArray(), options.Parameters));
        _terms = new TermReader(definition, options, _scanner);
        _vectors = new VectorReader(_scanner);
    }

    private bool IsDialect1 => _options.HasDialect1Precedence;

    public Query Parse()
    {
        _scanner.SkipSeparators();
        Clause root = (_scanner.Peek < 0 ? null : Expression()) ?? new NothingClause();
        KnnClause? nearest = null;
        if (_scanner.Take("=>"))
        {
            _scanner.Expect("[");
            _scanner.Expect("KNN");
            int count = _scanner.Integer("the number of neighbors", 0, int.MaxValue);
            nearest = _vectors.ReadNearest(count, ReadField(FieldType.Vector));
        }
        _scanner.SkipSpaces();
        if (_scanner.Peek >= 0)
            throw _scanner.Expected("the end of the query");
        root = new ProximityRewriter(_options).Apply(root);
        if (_options.Conditions.Count > 0)
            root = new AndClause([root, .. _options.Conditions]);
        return new Query(_definition, _options, root, nearest, _vectors.NamedTargets(nearest));
    }

    /// <summary>Returns the length of a distance unit in meters, or null for an unknown unit.</summary>
    public static double? MetersPerUnit(ReadOnlySpan<byte> unit) => (unit.Length <= 2 ? Encoding.UTF8.GetString(unit).ToLowerInvariant() : "") switch
    {
        "m" => 1,
        "km" => 1000,
        "mi" => 1609.34,
        "ft" => 0.3048,
        _ => null,
    };

    private bool IsAtEndOfGroup()
    {
        _scanner.SkipSeparators();
        return _scanner.Peek is < 0 or '|' or ')' or '=';
    }

    private Clause? Expression() => IsDialect1 ? Intersection(Union) : Union();

    private Clause? Union()
    {
        var children = new List<Clause>();
        do
        {
            if ((IsDialect1 ? Unary() : Intersection(Unary)) is { } child)
                children.Add(child);
            _scanner.SkipSeparators();
        }
        while (_scanner.Take("|"));
        return children.Count > 1 ? new OrClause([.. children]) : children.FirstOrDefault();
    }

    /// <param name="ends">The characters that begin an operand which is not part of this intersection.</param>
    private Clause? Intersection(Func<Clause?> operand, string ends = "")
    {
        var children = new List<Clause>();
        do
        {
            if (operand() is { } child)
                children.Add(child);
        }
        while (!IsAtEndOfGroup() && !ends.Contains((char)_scanner.Peek));
        return children.Count > 1 ? new AndClause([.. children]) : children.FirstOrDefault();
    }

    private Clause? Unary()
    {
        if (++_depth > DepthMax)
            throw _scanner.Expected($"a query that is nested at most {DepthMax} deep");
        _terms.CountClauses(1);
        _scanner.SkipSeparators();
        Clause? clause;
        if (_scanner.TakeAdjacent("-"))
            clause = Operand(endsInDialect1: "-~\"") is { } negated ? new NotClause(negated) : null;
        else if (_scanner.TakeAdjacent("~"))
            clause = Operand(endsInDialect1: "~") is { } optional ? new OptionalClause(optional) : null;
        else
            clause = WithAttributes(IsDialect1 && _terms.IsAtPlainWord() ? PlainWords() : Atom());
        _depth--;
        return clause;
    }

    private Clause? Operand(string endsInDialect1) => IsDialect1 ? Intersection(Union, endsInDialect1) : Unary();

    /// <summary>In dialect 1, adjacent plain words are one operand.</summary>
    private Clause PlainWords()
    {
        var words = new List<Clause>();
        for (; _terms.IsAtPlainWord(); _scanner.SkipSeparators())
            words.Add(_terms.ReadWords(_scopeFields)!);
        return words.Count > 1 ? new AndClause([.. words]) : words[0];
    }

    private Clause? Atom()
    {
        if (_scanner.TakeAdjacent("("))
        {
            Clause? inner = Expression();
            return _scanner.Take(")") ? inner : throw _scanner.Expected("`)`");
        }
        if (_scanner.Peek == '@')
            return ReadFieldClause();
        if (!_scanner.TakeAdjacent("ismissing("))
            return _terms.ReadWords(_scopeFields);
        _scanner.SkipSpaces();
        int start = _scanner.Position;
        Field field = ReadField(null);
        _scanner.Expect(")");
        return field.IndexesMissing ? new MissingClause(field) : throw _scanner.Expected("a field that was defined with INDEXMISSING", start);
    }

    private Field ReadField(FieldType? type)
    {
        _scanner.Expect("@");
        return FieldNamed(type);
    }

    private Field FieldNamed(FieldType? type)
    {
        int start = _scanner.Position;
        Field field = _definition.Find(_scanner.Name("the name of a field"))
            ?? throw new SearchException(
                $"ERR Unknown field at offset {start - 1} near `{SearchException.Quote(_scanner.TextSince(start))}`: "
                + "expected a field that FT.INFO lists");
        return type is null || field.Type == type ? field : throw _scanner.Expected($"a {type.ToString()!.ToUpperInvariant()} field", start - 1);
    }

    private Clause? ReadFieldClause()
    {
        int start = _scanner.Position;
        Field field = ReadField(null);
        if (field.Type == FieldType.Text)
            return ReadTextClause(field, start);
        if (field.Type == FieldType.Numeric && Comparison(field) is { } comparison)
            return comparison;
        _scanner.Expect(":");
        string bracket = field.Type == FieldType.Tag ? "{" : "[";
        if (!_scanner.Take(bracket))
            throw _scanner.Expected($"`{bracket}`, since `{field.Name}` is a {field.Type.ToString().ToUpperInvariant()} field");
        Clause clause = field.Type switch
        {
            FieldType.Tag => _terms.ReadTags(field),
            FieldType.Numeric => Range(field),
            FieldType.Geo => Circle(field),
            _ => _vectors.ReadRange(field),
        };
        return field.IsIndexed ? clause : new NothingClause();
    }

    private Clause? ReadTextClause(Field first, int start)
    {
        List<Field> fields = [first];
        while (_scanner.TakeAdjacent("|"))
        {
            _terms.CountClauses(1);
            fields.Add(FieldNamed(FieldType.Text));
        }
        _scanner.Expect(":");
        _scanner.SkipSpaces();
        if (_scanner.Peek is '{' or '[')
            throw _scanner.Expected($"words, since `{first.Name}` is a TEXT field");
        if (_scopeFields is not null && !IsDialect1)
            throw _scanner.Expected("words, since a field is already specified", start);
        Field[]? outer = _scopeFields;
        _scopeFields = [.. outer is null ? fields.Distinct() : fields.Intersect(outer)];
        Clause? clause = IsDialect1 ? Union() : Unary();
        _scopeFields = outer;
        return clause is AndClause all ? all with { IsFieldScoped = true } : clause;
    }

    private Clause? Comparison(Field field)
    {
        string[] operators = ["==", "!=", "<=", ">=", "<", ">"];
        if (Array.Find(operators, _scanner.Take) is not { } found)
            return null;
        double value = _scanner.Number("a number", double.NegativeInfinity, double.PositiveInfinity);
        RangeClause below = new(field, double.NegativeInfinity, value, IncludesMax: found == "<="),
            above = new(field, value, double.PositiveInfinity, IncludesMin: found == ">=");
        return found switch
        {
            _ when !field.IsIndexed => new NothingClause(),
            "==" => new RangeClause(field, value, value),
            "!=" => new OrClause([below, above]),
            "<" or "<=" => below,
            _ => above,
        };
    }

    private RangeClause Range(Field field)
    {
        double min = _scanner.ReadBound("a number, such as 5, (5 or -inf", out bool excludesMin);
        if (!excludesMin && _scanner.Take("]"))
            return new RangeClause(field, min, min);
        double max = _scanner.ReadBound("a number, such as 5, (5 or +inf", out bool excludesMax);
        _scanner.Expect("]");
        return new RangeClause(field, min, max, !excludesMin, !excludesMax);
    }

    private CircleClause Circle(Field field)
    {
        double longitude = _scanner.Number("a longitude", -180, 180), latitude = _scanner.Number("a latitude", -90, 90);
        double radius = _scanner.Number("a radius", 0, double.PositiveInfinity);
        _scanner.SkipSeparators();
        int start = _scanner.Position;
        const string Units = "a unit: m, km, mi or ft";
        double meters = MetersPerUnit(_scanner.WordOrParameter(Units)) ?? throw _scanner.Expected(Units, start);
        _scanner.Expect("]");
        return new CircleClause(field, longitude, latitude, radius * meters);
    }

    private Clause? WithAttributes(Clause? clause)
    {
        for (AttributeReader attributes = new(_scanner); attributes.MoveNext();)
        {
            if (attributes.Is("weight"))
                clause = attributes.Number(0, 1e9) is double weight && clause is not null ? clause with { Weight = weight } : null;
            else if (attributes.Is("slop"))
                clause = attributes.Integer(-1, int.MaxValue) is int slop && clause is AndClause all
                    ? all with { Slop = slop < 0 ? null : slop }
                    : clause;
            else if (attributes.Is("inorder"))
                clause = attributes.Boolean() is bool isInOrder && clause is AndClause all
                    ? all with { IsInOrder = isInOrder }
                    : clause;
            else if (attributes.Is("phonetic"))
                clause = attributes.Boolean() || clause is null ? clause : WithoutPhonetics(clause);
            else if (clause is VectorRangeClause range)
                clause = _vectors.WithAttribute(range, attributes);
            else
                throw attributes.UnknownAttributeError("$weight, $slop, $inorder or $phonetic");
        }
        return clause;
    }

    private static Clause WithoutPhonetics(Clause clause) => clause switch
    {
        TermClause term => term with { PhoneticCode = null },
        AndClause and => and with { Children = [.. and.Children.Select(WithoutPhonetics)] },
        OrClause or => or with { Children = [.. or.Children.Select(WithoutPhonetics)] },
        NotClause not => not with { Child = WithoutPhonetics(not.Child) },
        OptionalClause optional => optional with { Child = WithoutPhonetics(optional.Child) },
        _ => clause,
    };
}
