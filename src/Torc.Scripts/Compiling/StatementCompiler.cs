namespace Torc.Scripts.Compiling;

/// <summary>
/// Compiles the statements of a Lua function to bytecode. Operand d of an instruction is a jump target or a constant's
/// index. A cell is the heap box of a local variable that a closure captures.
/// </summary>
internal sealed class StatementCompiler
{
    private readonly CodeWriter _code;
    private readonly ExpressionCompiler _expressions;
    private List<int> _breaks = [];

    private StatementCompiler(CodeWriter code)
    {
        _code = code;
        _expressions = new ExpressionCompiler(code);
    }

    /// <summary>Compiles a chunk; throws <see cref="CompileError"/>.</summary>
    public static Prototype Compile(byte[] source, string chunk) => Compile(Parser.ParseChunk(source, chunk), chunk);

    public static Prototype Compile(FunctionExpression function, string chunk)
    {
        var code = new CodeWriter(function, chunk) { Line = Math.Max(function.Line, 1) };
        var compiler = new StatementCompiler(code);
        foreach (LocalVariable parameter in function.Scope.Parameters)
            parameter.Register = code.Reserve();
        compiler.Declare(function.Scope.Parameters);
        compiler.Block(function.Body);
        code.Line = function.EndLine;
        code.Emit(Op.Return, 0, 1);
        return code.Finish();
    }

    /// <summary>Binds the variables to the most recently allocated registers.</summary>
    private void Declare(List<LocalVariable> variables)
    {
        int first = _code.FirstFreeRegister - variables.Count;
        for (int at = 0; at < variables.Count; at++)
        {
            variables[at].Register = first + at;
            if (variables[at].IsCaptured)
                _code.Emit(Op.NewCell, first + at);
        }
        _code.LocalCount = _code.FirstFreeRegister;
    }

    private void Block(List<Statement> statements)
    {
        int locals = _code.LocalCount;
        foreach (Statement statement in statements)
            Write(statement);
        EndScope(locals);
    }

    private void EndScope(int locals)
    {
        _code.LocalCount = locals;
        _code.Release(locals);
    }

    private void Write(Statement statement)
    {
        _code.Line = statement.Line;
        switch (statement)
        {
            case LocalStatement local:
                _expressions.CompileExactly(local.Values, local.Variables.Count);
                Declare(local.Variables);
                return; // the variables' registers stay allocated
            case LocalFunctionStatement local:
                WriteLocalFunction(local);
                return;
            case AssignStatement assignment:
                Assign(assignment);
                break;
            case CallStatement call:
                _expressions.Call(call.Call, 0, Op.Call);
                break;
            case BlockStatement block:
                Block(block.Body);
                break;
            case WhileStatement loop:
                WriteWhile(loop);
                break;
            case RepeatStatement loop:
                WriteRepeat(loop);
                break;
            case IfStatement choice:
                WriteIf(choice);
                break;
            case NumericForStatement loop:
                WriteFor(loop);
                break;
            case GenericForStatement loop:
                WriteFor(loop);
                break;
            case ReturnStatement result:
                WriteReturn(result);
                break;
            case BreakStatement:
                _breaks.Add(_code.Emit(Op.Jump));
                break;
        }
        _code.Release(_code.LocalCount);
    }

    private void WriteLocalFunction(LocalFunctionStatement statement)
    {
        int register = _code.Reserve();
        if (statement.Variable.IsCaptured)
            _code.Emit(Op.LoadNil, register, 1);
        Declare([statement.Variable]);
        if (!statement.Variable.IsCaptured)
        {
            _expressions.ToRegister(statement.Function, register);
            return;
        }
        _code.Emit(Op.SetCell, register, _expressions.Operand(statement.Function));
        _code.Release(_code.LocalCount);
    }

    private void Assign(AssignStatement assignment)
    {
        if (assignment.Targets.Count == 1 && assignment.Values.Count == 1)
        {
            AssignOne(assignment.Targets[0], assignment.Values[0]);
            return;
        }
        // Evaluate the tables and keys first, so that in "i, t[i] = ..." assigning to i does not change the other
        // target.
        var targets = new List<(int Table, int Key)>();
        foreach (Expression target in assignment.Targets)
            targets.Add(target is IndexExpression index ? (ToTemporary(index.Target), ToTemporary(index.Key)) : default);
        int first = _code.FirstFreeRegister;
        _expressions.CompileExactly(assignment.Values, assignment.Targets.Count);
        for (int at = assignment.Targets.Count - 1; at >= 0; at--)
            Store(assignment.Targets[at], targets[at].Table, targets[at].Key, first + at);
    }

    private int ToTemporary(Expression expression)
    {
        int register = _code.Reserve();
        _expressions.ToRegister(expression, register);
        return register;
    }

    private void AssignOne(Expression target, Expression value)
    {
        if (target is LocalExpression { Variable.IsCaptured: false } local)
        {
            _expressions.ToRegister(value, local.Variable.Register);
            return;
        }
        (int table, int key) = (0, 0);
        if (target is IndexExpression index)
            (table, key) = (_expressions.Operand(index.Target), _expressions.Operand(index.Key));
        if ((table & Instruction.ConstantBit) != 0)
            table = ToTemporary(((IndexExpression)target).Target);
        int operand = _expressions.Operand(value);
        _code.Line = target.Line;
        Store(target, table, key, operand);
    }

    private void Store(Expression target, int table, int key, int operand)
    {
        switch (target)
        {
            case LocalExpression { Variable.IsCaptured: true } local:
                _code.Emit(Op.SetCell, local.Variable.Register, operand);
                break;
            case LocalExpression local:
                _code.Emit(Op.Move, local.Variable.Register, operand);
                break;
            case UpvalueExpression upvalue:
                _code.Emit(Op.SetUpvalue, upvalue.Index, operand);
                break;
            case GlobalExpression global:
                _code.Emit(Op.SetGlobal, 0, operand, d: _code.AddConstant(global.Name));
                break;
            case IndexExpression index:
                _code.Emit(Op.SetIndex, table, key, operand);
                _code.NameOperand(0, index.Target);
                break;
        }
    }

    private void WriteWhile(WhileStatement loop)
    {
        int start = _code.NextInstruction;
        var exits = new List<int>();
        _expressions.JumpIf(loop.Condition, false, exits);
        List<int> outer = OpenLoop();
        Block(loop.Body);
        _code.Emit(Op.Jump, d: start);
        _code.PatchJump(exits);
        CloseLoop(outer);
    }

    private void WriteRepeat(RepeatStatement loop)
    {
        int start = _code.NextInstruction, locals = _code.LocalCount;
        List<int> outer = OpenLoop();
        foreach (Statement statement in loop.Body)
            Write(statement);
        var again = new List<int>();
        _expressions.JumpIf(loop.Condition, false, again);
        foreach (int jump in again)
            _code.PatchJump(jump, start);
        EndScope(locals);
        CloseLoop(outer);
    }

    private void WriteIf(IfStatement choice)
    {
        var ends = new List<int>();
        for (int at = 0; at < choice.Branches.Count; at++)
        {
            var next = new List<int>();
            _expressions.JumpIf(choice.Branches[at].Condition, false, next);
            Block(choice.Branches[at].Body);
            if (at < choice.Branches.Count - 1 || choice.Otherwise is not null)
                ends.Add(_code.Emit(Op.Jump));
            _code.PatchJump(next);
        }
        if (choice.Otherwise is not null)
            Block(choice.Otherwise);
        _code.PatchJump(ends);
    }

    private void WriteFor(NumericForStatement loop)
    {
        int locals = _code.LocalCount, state = _code.FirstFreeRegister;
        foreach (Expression part in loop.Range)
            _expressions.ToRegister(part, _code.Reserve());
        int prepare = _code.Emit(Op.ForPrepare, state), start = _code.NextInstruction;
        _code.Reserve();
        Declare([loop.Variable]);
        List<int> outer = OpenLoop();
        Block(loop.Body);
        _code.PatchJump(prepare);
        _code.Line = loop.Line;
        _code.Emit(Op.ForLoop, state, d: start);
        EndScope(locals);
        CloseLoop(outer);
    }

    private void WriteFor(GenericForStatement loop)
    {
        int locals = _code.LocalCount, state = _code.FirstFreeRegister;
        // Three registers hold the iterator function, its state and the control variable.
        _expressions.CompileExactly(loop.Iterator, 3);
        int enter = _code.Emit(Op.Jump), start = _code.NextInstruction;
        _code.Reserve(3); // make sure that the frame has room for calling the iterator
        _code.Release(state + 3);
        _code.Reserve(loop.Variables.Count);
        Declare(loop.Variables);
        List<int> outer = OpenLoop();
        Block(loop.Body);
        _code.PatchJump(enter);
        _code.Line = loop.Line;
        _code.Emit(Op.ForIn, state, 0, loop.Variables.Count);
        _code.Emit(Op.ForInTest, state, d: start);
        EndScope(locals);
        CloseLoop(outer);
    }

    private void WriteReturn(ReturnStatement result)
    {
        int first = _code.FirstFreeRegister;
        if (result.Values is [CallExpression call])
        {
            _expressions.Call(call, -1, Op.TailCall);
            _code.Emit(Op.Return, first, 0);
            return;
        }
        int count = _expressions.CompileAll(result.Values);
        _code.Line = result.Line;
        _code.Emit(Op.Return, first, count);
    }

    private List<int> OpenLoop()
    {
        List<int> outer = _breaks;
        _breaks = [];
        return outer;
    }

    private void CloseLoop(List<int> outer)
    {
        _code.PatchJump(_breaks);
        _breaks = outer;
    }
}
